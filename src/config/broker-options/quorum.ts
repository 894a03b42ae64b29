import { atLeast, boolean, int, list, long, string } from '../option.js'

export const quorumOptions = {
  'controller.quorum.voters': list('', 'Voters of a static controller quorum, as id@host:port.', {
    rule: { rule: 'voters' },
  }),
  'controller.quorum.bootstrap.servers': list(
    '',
    'Controllers to ask for the leader of a dynamic quorum, as host:port.',
    { rule: { rule: 'bootstrap-servers' } },
  ),
  'controller.quorum.election.timeout.ms': int(1000, 'Longest wait for an election before a new one starts.', {
    rule: atLeast(0),
  }),
  'controller.quorum.fetch.timeout.ms': int(
    2000,
    'Time without a response from the leader after which a voter starts an election.',
    { rule: atLeast(0) },
  ),
  'controller.quorum.election.backoff.max.ms': int(1000, 'Largest pause before a new election.', { rule: atLeast(0) }),
  'controller.quorum.append.linger.ms': int(
    0,
    'How long the leader collects metadata records before it appends them. With 0, the records of one event loop ' +
      "turn are still synced together. Kafka's default, 25, delays each commit.",
    { rule: atLeast(0) },
  ),
  'controller.quorum.request.timeout.ms': int(2000, 'Time limit of requests inside the quorum.', { rule: atLeast(0) }),
  'controller.quorum.retry.backoff.ms': int(20, 'Pause before a request inside the quorum is repeated.', {
    rule: atLeast(0),
  }),
  'controller.quorum.auto.join.enable': boolean(false, 'Lets a new controller add itself to the voters.'),
  'controller.quorum.fetch.snapshot.max.bytes': int(1_048_576, 'Bytes of a snapshot fetched at a time.', {
    rule: atLeast(1),
  }),
  'controller.quorum.fetch.max.bytes': int(1_048_576, 'Bytes of the metadata log fetched at a time.', {
    rule: atLeast(1),
  }),
  'dead.process.detection.enable': boolean(
    true,
    'Detects dead processes by their closed port: such a broker is fenced, and such a quorum leader replaced, without ' +
      'waiting for a timeout. Not in Kafka.',
    { internal: true },
  ),
  'sick.broker.timeout.ms': int(
    2000,
    'How long one broker may hold up the others before it leaves the ISRs. At the default, a longer ' +
      'broker.session.timeout.ms or replica.lag.time.max.ms applies instead if you have changed it. With 0, only ' +
      "Kafka's timeouts apply; other values begin at 1000. Not in Kafka.",
    { rule: atLeast(0), mode: 'cluster-wide', internal: true },
  ),
  'brokers.wiped.ms': long(
    null,
    'When all brokers came back without their data. The active controller sets it, and `ottla doctor` reports it until you unset it. Not in Kafka.',
    { mode: 'cluster-wide', internal: true, dynamicOnly: true },
  ),
  'sick.broker.state': string(
    null,
    'Which broker is demoted as sick, and why. The active controller sets it. Not in Kafka.',
    { mode: 'cluster-wide', internal: true, dynamicOnly: true },
  ),
}
