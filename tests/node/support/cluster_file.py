"""A valid cluster.yml, in which tests replace one thing at a time."""

VALID_CONFIG = """\
cluster: demo
nodes:
  n1: {raft: "127.0.0.1:7001", api: "127.0.0.1:8001"}
  n2: {raft: "127.0.0.1:7002", api: "127.0.0.1:8002"}
  n3: {raft: "[::1]:7003", api: "desk3.example:8003"}
data_dir: data
secret_file: data/secret
bootstrap:
  admin: {login: admin, password_env: DESKRAFT_ADMIN_PASSWORD}
  spaces:
    - id: hq
      name: "Коворкинг на Мясницкой"
      timezone: Europe/Moscow
      opens: "08:00"
      closes: "24:00"
      slot_minutes: 60
      seats: [A1, {id: A2, label: "У окна"}]
"""
