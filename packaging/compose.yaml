# Three servers on one host. In this folder, run: docker compose up --detach --wait
# Clients connect to 127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183.
# The first server that starts makes the session secret in the volume `secrets`.
name: zebu

x-server: &server
  # The image of a release, after `docker load`. It is in no registry.
  image: localhost/zebu
  pull_policy: never
  restart: unless-stopped
  # The server ends a shutdown that hangs after 30 s.
  stop_grace_period: 40s
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]
  healthcheck:
    test: [CMD, /usr/bin/zebu-health]
    interval: 10s
    timeout: 5s
    start_period: 10m

x-environment: &environment
  ZOO_SERVERS: server.1=zoo1:2888:3888;2181 server.2=zoo2:2888:3888;2181 server.3=zoo3:2888:3888;2181

services:
  zoo1:
    <<: *server
    # If the image is missing, this builds it for all three.
    build:
      context: .
      dockerfile: Containerfile
    hostname: zoo1
    environment:
      <<: *environment
      ZOO_MY_ID: "1"
    ports: ["127.0.0.1:2181:2181"]
    volumes: ["data1:/data", "datalog1:/datalog", "secrets:/secrets"]

  zoo2:
    <<: *server
    hostname: zoo2
    environment:
      <<: *environment
      ZOO_MY_ID: "2"
    ports: ["127.0.0.1:2182:2181"]
    volumes: ["data2:/data", "datalog2:/datalog", "secrets:/secrets"]

  zoo3:
    <<: *server
    hostname: zoo3
    environment:
      <<: *environment
      ZOO_MY_ID: "3"
    ports: ["127.0.0.1:2183:2181"]
    volumes: ["data3:/data", "datalog3:/datalog", "secrets:/secrets"]

volumes:
  data1:
  datalog1:
  data2:
  datalog2:
  data3:
  datalog3:
  secrets:
