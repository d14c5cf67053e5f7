# Three nodes on one machine, without TLS: for trying Deskraft. With Compose 2 or newer, in this folder:
#   export DESKRAFT_ADMIN_PASSWORD='a long pass phrase'   # for the first start only
#   docker compose run --build --rm init                  # once: builds the image, makes the secret, shows the recovery key
#   docker compose up --detach --wait                     # then open http://127.0.0.1:8001
# To upgrade, in a checkout of the new release: docker compose build && docker compose up --detach --wait
# deploy/README.md says where to run the cluster's commands.
name: deskraft

x-build: &build {context: ../.., dockerfile: deploy/docker/Dockerfile}

x-container: &container
  image: deskraft
  pull_policy: never
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  configs: [{source: cluster, target: /etc/deskraft/cluster.yml}]

x-node: &node
  <<: *container
  environment: [DESKRAFT_ADMIN_PASSWORD]
  restart: unless-stopped
  stop_grace_period: 15s
  ulimits: {nofile: 65536}

services:
  init:
    <<: *container
    profiles: [init]
    build: *build
    command: [init, --config, /etc/deskraft/cluster.yml]
    logging: {driver: none}  # it prints the recovery key
    volumes: ["secret:/etc/deskraft/private"]
  n1:
    <<: *node
    build: *build  # All nodes use this image. Without a profile, `docker compose build` skips `init`.
    hostname: n1
    command: [node, --config, /etc/deskraft/cluster.yml, --id, n1]
    ports: ["127.0.0.1:8001:8001"]
    volumes: ["n1:/var/lib/deskraft", "secret:/etc/deskraft/private:ro"]
  n2:
    <<: *node
    hostname: n2
    command: [node, --config, /etc/deskraft/cluster.yml, --id, n2]
    ports: ["127.0.0.1:8002:8001"]
    volumes: ["n2:/var/lib/deskraft", "secret:/etc/deskraft/private:ro"]
  n3:
    <<: *node
    hostname: n3
    command: [node, --config, /etc/deskraft/cluster.yml, --id, n3]
    ports: ["127.0.0.1:8003:8001"]
    volumes: ["n3:/var/lib/deskraft", "secret:/etc/deskraft/private:ro"]

configs:
  cluster: {file: cluster.yml}

volumes: {secret: {}, n1: {}, n2: {}, n3: {}}
