# Gives ensemble3.yml the settings of `zkr ensemble init --tick-time 50ms`. Name both files, and this one last.
x-fast: &fast
  environment:
    ZOO_TICK_TIME: 50
    ZOO_INIT_LIMIT: 400
    ZOO_SYNC_LIMIT: 4
    ZOO_CFG_EXTRA: >-
      extendedTypesEnabled=true
      maxSessionTimeout=40000
      connectToLearnerMasterLimit=10
      leader.maxTimeToWaitForEpoch=200
      leaderConnectDelayDuringRetryMs=50
      fastleader.minNotificationInterval=25
      snapCount=10000
      leader.closeSocketAsync=true
      learner.closeSocketAsync=true
    JVMFLAGS: >-
      -XX:+UnlockExperimentalVMOptions -XX:+UseZGC -XX:+PerfDisableSharedMem
      -Dzookeeper.fastleader.maxNotificationInterval=1000

services:
  zoo1: *fast
  zoo2: *fast
  zoo3: *fast
