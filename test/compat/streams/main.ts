import { defineThreeNodeSuite } from '../three-nodes.js'
import { installApplication, streamsChecks } from './checks.js'

/** A killed application is replaced soon. */
const OPTIONS = {
  'group.streams.min.session.timeout.ms': '10000',
  'group.streams.session.timeout.ms': '10000',
  'group.streams.min.heartbeat.interval.ms': '500',
  'group.streams.heartbeat.interval.ms': '500',
}

export const suite = defineThreeNodeSuite({
  name: 'streams',
  about: `Runs a Kafka Streams application with processing.guarantee=exactly_once_v2 while each node is killed and
restarted, and the application itself restarts without its state. All its results must appear exactly once.`,
  install: installApplication,
  options: OPTIONS,
  parts: {
    application: { about: 'with a classic group', run: (...args) => streamsChecks(...args, 'classic') },
    'streams-group': { about: 'with group.protocol=streams', run: (...args) => streamsChecks(...args, 'streams') },
  },
})
