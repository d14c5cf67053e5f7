"""Opens the data folders and backups of format 0 (release `a7b097a`).

Only `deskraft migrate`, `cluster restore` and `cluster verify` load this package; a node never does.

| Module | Job |
|---|---|
| `rules0` | that release's state machine, frozen: its log is replayed by its own rules |
| `files0` | reads its journals, snapshots and backups |
| `convert` | turns its state into one of rules version 1 |
| `plan` | chooses the state that all members start from |
| `folder` | replaces the files of one folder, safely against interruption |
| `backups` | turns its backups into today's |
| `command` | `deskraft migrate` |
"""
