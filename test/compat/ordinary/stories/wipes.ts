/** Nodes come back without their data, while the applications keep their producer ids, sequences and offsets. */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { parse } from 'yaml'
import { ListGroups } from '#protocol/messages/list-groups.js'
import { addressOf } from '../../../harness/wire.js'
import { projectDirectory } from '../../broker.js'
import type { Day } from '../day.js'
import type { Configs, Story } from '../story.js'
import { holdsWithin, TOPIC } from '../traffic.js'

const OTHER_CLUSTER_ID = 'b3R0bGEtb3JkaW5hcnktMg'

async function startAfresh(day: Day, clusterId?: string): Promise<void> {
  const { nodes, traffic } = day
  await nodes.stop()
  await nodes.wipe(nodes.ids, clusterId)
  await nodes.start()
  await day.untilInSync()
  await day.createTopic(TOPIC)
  await traffic.resume('after the wipe')
}

/** Returns the broker configs of docker-compose.yml, except those with addresses and paths. */
function readComposeConfigs(): Configs {
  const variables: Configs = parse(readFileSync(join(projectDirectory, 'docker-compose.yml'), 'utf8'))['x-options']
  const configs = Object.entries(variables)
    .filter(([name]) => name.startsWith('KAFKA_') && !/LISTENER|VOTERS|LOG_DIRS/.test(name))
    .map(([name, value]) => [name.slice('KAFKA_'.length).toLowerCase().replaceAll('_', '.'), value])
  // The file leaves these at Kafka's defaults, which the other stories change.
  return {
    'num.partitions': 1,
    'offsets.topic.num.partitions': 50,
    'group.initial.rebalance.delay.ms': 3000,
    ...Object.fromEntries(configs),
  }
}

/** The suite `docker` repeats this story with real containers. */
export const WIPE_COMPOSE: Story = {
  name: 'wipe-compose',
  about: 'the three nodes of docker-compose.yml restart without data, as after `down -v` and `up`',
  nodes: 3,
  configs: readComposeConfigs(),
  run: startAfresh,
}

export const WIPE_STORIES: readonly Story[] = [
  { name: 'wipe', about: 'a node restarts with an emptied data folder', nodes: 1, run: startAfresh },
  {
    name: 'wipe-ephemeral',
    about: 'a node with --dev --ephemeral restarts as a new cluster',
    nodes: 1,
    ottlaFlags: ['--dev', '--ephemeral'],
    run: day => startAfresh(day, OTHER_CLUSTER_ID),
  },
  {
    name: 'wipe-used-tls',
    about: 'a node with TLS is wiped after a restart has raised its leader epochs',
    nodes: 1,
    tls: true,
    async run(day) {
      await day.nodes.restart()
      await day.untilInSync()
      await day.traffic.resume('after the restart')
      await startAfresh(day)
    },
  },
  {
    name: 'wipe-late-topic',
    about: 'a node is wiped, and a consumer reconnects before its topic is created again',
    nodes: 1,
    configs: { 'auto.create.topics.enable': 'false' },
    async run(day) {
      const { nodes, traffic, admin } = day
      // kafkajs sleeps meanwhile, because its consumer may give up on a missing topic.
      traffic.applications.kafkajs.program.signal('SIGSTOP')
      await nodes.stop()
      await nodes.wipe(nodes.ids)
      await nodes.start()
      await day.untilInSync()
      // Depending on when it refreshes its metadata, librdkafka either joins without partitions or waits for the topic.
      // With Kafka it stalls in the first case. The recording is of a run in which it recovered.
      await holdsWithin(10_000, async () => {
        const { groups } = await admin.toAddress(addressOf(nodes.bootstrap), ListGroups, { statesFilter: ['Stable'] })
        return groups.length > 0
      })
      await day.createTopic(TOPIC)
      traffic.signal('SIGCONT')
      await traffic.resume('after the wipe')
    },
  },
  WIPE_COMPOSE,
]
