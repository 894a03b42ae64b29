import { atLeast, FILLED_LIST, int, list, listOf, long, REQUIRED, string } from '../option.js'

/** Broker options for KRaft roles and the node's lifecycle. */
export const kraftOptions = {
  'process.roles': list(REQUIRED, 'Roles of this node: broker, controller, or both.', {
    rule: listOf(['broker', 'controller'], false),
  }),
  'node.id': int(REQUIRED, 'Id of this node, unique in the cluster.', { rule: atLeast(0) }),
  'initial.broker.registration.timeout.ms': int(
    60_000,
    'How long a starting broker tries to register before it gives up.',
  ),
  'broker.heartbeat.interval.ms': int(2000, 'Pause between two heartbeats to the controller.'),
  'broker.session.timeout.ms': int(9000, 'Time without a heartbeat after which the controller fences a broker.'),
  'controller.listener.names': list(
    REQUIRED,
    "Names of the controller's listeners; the first one is used to reach the controller.",
    { rule: FILLED_LIST },
  ),
  'sasl.mechanism.controller.protocol': string('GSSAPI', 'SASL mechanism towards the controllers.'),
  'controller.performance.sample.period.ms': long(60_000, 'How often the controller reports its slow events.', {
    rule: atLeast(100),
    internal: true,
    effective: false,
  }),
  'controller.performance.always.log.threshold.ms': long(
    2000,
    'Duration above which a controller event is always reported.',
    { rule: atLeast(0), internal: true, effective: false },
  ),
  'server.max.startup.time.ms': long(Number.POSITIVE_INFINITY, 'Time limit for starting up.', {
    rule: atLeast(0),
    internal: true,
    effective: false,
  }),
}
