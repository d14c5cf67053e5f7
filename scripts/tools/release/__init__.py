"""The compatibility fixtures of a release in `tests/fixtures`: its files, its messages, its wheel and the expected results.

- `kept`: the files of a release, and how they are read;
- `making`: how they are made;
- `session`: people and programs that speak HTTP to a node, recorded and played again;
- `peers`: what members said to one of them, recorded and said again;
- `used_cluster`: a three-node cluster with ten days of use, recorded and started again;
- `checksums`: what proves that no fixture has changed;
- `wheel`: the package as it is installed;
- `older`: the program of a release beside the tree's, in one process;
- `drill`: the upgrade from a release to the tree, on real processes.
"""
