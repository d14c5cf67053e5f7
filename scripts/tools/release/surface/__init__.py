"""Records a release's public interface ("surface") by running that release, and checks that later code is compatible with it.

| Part | Taken from | Module |
|---|---|---|
| routes, parameters, fields, statuses, problem codes | `/openapi.json` of a running node | `http` |
| metrics and their labels | `/metrics` of three nodes | `http` |
| event fields | one event of every kind | `http` |
| commands, arguments and flags | click's objects | `commands` |
| exit codes and `--json` keys | `session.txt`, run against three nodes | `session` |
| Python names, signatures and types | the imported client | `library` |
| keys of `cluster.yml` | the parser, given variations of `every_key.yml` | `config` |

`recording` combines these parts, `promised` keeps what the user documents show, and `permitted` lists the few
allowed incompatibilities. No module here imports Deskraft until
`__main__` has chosen the source tree to import it from.
"""
