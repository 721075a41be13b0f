# PostgreSQL, two nodes and a small service on one machine: docs/operate/without-kubernetes.md
# The secrets come from the file .env beside this one. They are variables, since Compose mounts a secret's file with its owner and mode,
# and the image's user 65532 could not read a private one.

x-node: &node
  build: ../..
  command: [serve]
  environment:
    HEDGEROW_STORE: postgres://hedgerow@postgres/hedgerow?sslmode=disable # the image has no TLS, and this network stays on the machine
    PGPASSWORD: ${POSTGRES_PASSWORD:?write it into .env}
    HEDGEROW_HTTP_ADDR: ":9090" # the default, 127.0.0.1, cannot be reached from other containers
    HEDGEROW_HTTP_HOSTS: hedgerow,node-1,node-2 # a node refuses requests for other names
    HEDGEROW_WORKERS: "true" # services attach to run actors
    HEDGEROW_STATE_PREFIX: pages/ # the prefixes of their actors, separated by commas
    HEDGEROW_CLIENT_TOKENS: rw ${SERVICE_TOKEN:?write it into .env}
    HEDGEROW_TOKEN: ${SERVICE_TOKEN:?write it into .env} # for the health check, and for `docker compose exec`
    HEDGEROW_SPILL_DIR: /data # the image's only writable folder
  networks:
    default: { aliases: [hedgerow] } # one name for all nodes
  depends_on:
    postgres: { condition: service_healthy }
  healthcheck:
    # The image has no shell and no curl. This command succeeds once the node knows a leader.
    test: [CMD, /hedgerow, leader, --timeout, 3s]
    interval: 5s
    timeout: 5s
    start_period: 60s
  restart: unless-stopped # after a reboot Docker ignores depends_on, and a node exits if it starts before the database
  stop_grace_period: 30s # without its database, a node needs up to 20 s to stop
  read_only: true
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  postgres:
    image: postgres:18
    environment:
      POSTGRES_USER: hedgerow # also the name of the database
      POSTGRES_PASSWORD: ${POSTGRES_PASSWORD:?write it into .env}
    volumes: ["postgres:/var/lib/postgresql"]
    healthcheck:
      # Over TCP, since the image first runs a temporary server that has only a socket.
      test: [CMD, pg_isready, --host, 127.0.0.1, --username, hedgerow]
      interval: 2s
      timeout: 5s
      start_period: 60s
    restart: unless-stopped

  node-1:
    <<: *node
    ports: ["127.0.0.1:9090:9090"] # the dashboard

  node-2: *node

  service:
    build: { context: ../.., dockerfile: deploy/compose/service/Dockerfile }
    environment:
      HEDGEROW_SERVER: http://hedgerow:9090
      HEDGEROW_TOKEN: ${SERVICE_TOKEN:?write it into .env}
    ports: ["127.0.0.1:3000:3000"]
    depends_on: # Compose also stops the service before the nodes, so it can release its locks
      node-1: { condition: service_healthy }
      node-2: { condition: service_healthy }
    healthcheck:
      test: [CMD, python, -c, "import socket; socket.create_connection(('127.0.0.1', 3000))"]
      interval: 5s
      timeout: 5s
      start_period: 60s
    restart: unless-stopped
    stop_grace_period: 30s

volumes:
  postgres: {}
