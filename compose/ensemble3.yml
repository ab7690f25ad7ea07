# An ensemble of three ZooKeeper servers. Clients connect to 127.0.0.1:2181,127.0.0.1:2182,127.0.0.1:2183.
# The servers use port 2888 (followers connect to the leader) and port 3888 (leader election). These two ports are
# reachable only inside the Compose network.
x-member: &member
  image: zookeeper:3.9.4
  init: true
  restart: unless-stopped
  healthcheck:
    # The reply to `srvr` contains `Mode:` only while the server is part of a quorum.
    test: ["CMD-SHELL", "echo srvr | nc -w 2 127.0.0.1 2181 | grep -q '^Mode: '"]
    interval: 5s
    timeout: 4s
    retries: 3
    start_period: 30s

x-zoo-cfg: &zoo-cfg
  ZOO_SERVERS: >-
    server.1=zoo1:2888:3888;2181
    server.2=zoo2:2888:3888;2181
    server.3=zoo3:2888:3888;2181
  ZOO_TICK_TIME: 1000
  ZOO_INIT_LIMIT: 20
  ZOO_SYNC_LIMIT: 3
  ZOO_MAX_CLIENT_CNXNS: 0
  ZOO_4LW_COMMANDS_WHITELIST: ruok,srvr,stat,mntr,isro,conf,cons,dump,hash,wchp
  ZOO_ADMINSERVER_ENABLED: "false"
  ZOO_AUTOPURGE_PURGEINTERVAL: 1
  # If you add sslQuorum=true, locks are safe only with the last two settings.
  ZOO_CFG_EXTRA: >-
    extendedTypesEnabled=true
    maxSessionTimeout=40000
    leader.closeSocketAsync=true
    learner.closeSocketAsync=true

services:
  zoo1:
    <<: *member
    hostname: zoo1
    ports: ["127.0.0.1:2181:2181"]
    environment: { <<: *zoo-cfg, ZOO_MY_ID: 1 }
    volumes: ["data1:/data", "datalog1:/datalog"]
  zoo2:
    <<: *member
    hostname: zoo2
    ports: ["127.0.0.1:2182:2181"]
    environment: { <<: *zoo-cfg, ZOO_MY_ID: 2 }
    volumes: ["data2:/data", "datalog2:/datalog"]
  zoo3:
    <<: *member
    hostname: zoo3
    ports: ["127.0.0.1:2183:2181"]
    environment: { <<: *zoo-cfg, ZOO_MY_ID: 3 }
    volumes: ["data3:/data", "datalog3:/datalog"]

volumes:
  data1:
  data2:
  data3:
  datalog1:
  datalog2:
  datalog3:
