# A coordinator, two parameter servers and four trainers, each in its own container. See README.md.
# Works with docker-compose 1.29 and docker compose 2.
#
#   scripts/image.sh && cd experiments/cluster && docker-compose up
#
# The coordinator starts first, and creates the cluster's credentials in its volume. The others read their token there.
# Ports are published on loopback only.
x-node: &node
  image: ${PARLEY_IMAGE:-parley:latest}
  restart: "no"
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  stop_grace_period: 35s # draining takes at most 30 s
  tmpfs: ["/tmp:mode=1777"]
  volumes:
    # Trainers read the data at its host path: all of experiments is mounted read-only.
    - ..:${PWD}/..:ro
    # Checkpoints, shared by all servers.
    - checkpoints:/checkpoints

services:
  coordinator:
    <<: *node
    healthcheck: {interval: 1s} # the others wait for it
    hostname: coordinator
    command: [agent, --roles, coordinator, --bind, "0.0.0.0:7700", --advertise, coordinator, --http, "0.0.0.0:7780", --data-dir, /data]
    ports:
      - "127.0.0.1:${PARLEY_PORT:-7700}:7700"
      - "127.0.0.1:${PARLEY_HTTP_PORT:-7780}:7780"
    volumes:
      - ..:${PWD}/..:ro
      - checkpoints:/checkpoints
      - coordinator:/data # its jobs, which it continues after a restart

  ps-1:
    <<: *node
    hostname: ps-1
    command: [agent, --roles, ps, --bind, "0.0.0.0:7700", --advertise, ps-1, --http, "0.0.0.0:7780", --join, "coordinator:7700", --data-dir, /data]
    depends_on: &first {coordinator: {condition: service_healthy}}
    environment: &token {PARLEY_TOKEN: "@/data/security/security/join.token"}
    # Jobs can read everything that an agent can, except the directory security in its --data-dir.
    volumes: &own [ "..:${PWD}/..:ro", "checkpoints:/checkpoints", "/data", "coordinator:/data/security:ro" ]

  ps-2:
    <<: *node
    hostname: ps-2
    command: [agent, --roles, ps, --bind, "0.0.0.0:7700", --advertise, ps-2, --http, "0.0.0.0:7780", --join, "coordinator:7700", --data-dir, /data]
    depends_on: *first
    environment: *token
    volumes: *own

  trainer-1:
    <<: *node
    hostname: trainer-1
    command: [agent, --roles, trainer, --bind, "0.0.0.0:7700", --advertise, trainer-1, --http, "0.0.0.0:7780", --join, "coordinator:7700", --data-dir, /data]
    depends_on: *first
    environment: *token
    volumes: *own

  trainer-2:
    <<: *node
    hostname: trainer-2
    command: [agent, --roles, trainer, --bind, "0.0.0.0:7700", --advertise, trainer-2, --http, "0.0.0.0:7780", --join, "coordinator:7700", --data-dir, /data]
    depends_on: *first
    environment: *token
    volumes: *own

  trainer-3:
    <<: *node
    hostname: trainer-3
    command: [agent, --roles, trainer, --bind, "0.0.0.0:7700", --advertise, trainer-3, --http, "0.0.0.0:7780", --join, "coordinator:7700", --data-dir, /data]
    depends_on: *first
    environment: *token
    volumes: *own

  trainer-4:
    <<: *node
    hostname: trainer-4
    command: [agent, --roles, trainer, --bind, "0.0.0.0:7700", --advertise, trainer-4, --http, "0.0.0.0:7780", --join, "coordinator:7700", --data-dir, /data]
    depends_on: *first
    environment: *token
    volumes: *own

  # Metrics of all nodes: docker-compose --profile metrics up, then http://127.0.0.1:9090. Unlike the others,
  # this image has to be pulled.
  prometheus:
    image: prom/prometheus:v2.53.0
    profiles: [metrics]
    command: [--config.file=/etc/prometheus/prometheus.yml, --storage.tsdb.path=/tmp]
    user: "65532:65532" # the agents' user, which can read the cluster's certificate
    tmpfs: ["/tmp:mode=1777"]
    ports: ["127.0.0.1:9090:9090"]
    volumes:
      - ./prometheus:/etc/prometheus:ro
      - ../../deploy/prometheus:/deploy/prometheus:ro # where alerts.yml links to
      - coordinator:/coordinator:ro

volumes:
  coordinator:
  checkpoints:
