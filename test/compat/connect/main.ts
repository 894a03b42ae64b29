import { defineThreeNodeSuite } from '../three-nodes.js'
import { activeActiveChecks } from './active-active.js'
import { connectChecks } from './checks.js'
import { debeziumChecks, installDebezium } from './debezium.js'
import { mirrorChecks } from './mirror.js'

export const suite = defineThreeNodeSuite({
  name: 'connect',
  about: 'Runs Kafka Connect and MirrorMaker 2 while workers and nodes are killed.',
  install: installDebezium,
  parts: {
    workers: { about: 'exactly-once sources and a sink', run: connectChecks },
    'active-active': {
      about: 'MirrorMaker 2 connects two clusters that write the same topic',
      run: activeActiveChecks,
    },
    mirror: { about: 'MirrorMaker 2 copies topics and groups from a Kafka broker and back', run: mirrorChecks },
    debezium: { about: 'Debezium copies a table of PostgreSQL', run: debeziumChecks },
  },
})
