import { atLeast, FILLED_LIST, int, list, long, string } from '../option.js'

const INT_MAX = 2_147_483_647

export const networkOptions = {
  listeners: list(
    'PLAINTEXT://:9092',
    'Addresses to listen on, as NAME://host:port; no host means all interfaces. If it is not set, the node listens on localhost, unless it runs in the image or its other configs name other machines.',
    {
      rule: FILLED_LIST,
      mode: 'per-broker',
      effective: 'partly',
      note: 'taken at start; a dynamic change of the listeners is refused',
    },
  ),
  'advertised.listeners': list(null, 'Addresses that clients use; by default those of listeners.', {
    rule: FILLED_LIST,
  }),
  'listener.security.protocol.map': string(
    'SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,SSL:SSL,SASL_PLAINTEXT:SASL_PLAINTEXT',
    'Security protocol of each listener name, as NAME:PROTOCOL.',
    { mode: 'per-broker', effective: 'partly', note: 'taken at start' },
  ),
  'socket.send.buffer.bytes': int(102_400, 'Send buffer of accepted sockets; -1 leaves it to the operating system.', {
    effective: false,
  }),
  'socket.receive.buffer.bytes': int(
    102_400,
    'Receive buffer of accepted sockets; -1 leaves it to the operating system.',
    { effective: false },
  ),
  'socket.request.max.bytes': int(104_857_600, 'Largest request; a larger one closes its connection.', {
    rule: atLeast(1),
  }),
  'socket.listen.backlog.size': int(50, 'Connections that may wait to be accepted.', { rule: atLeast(1) }),
  'max.connections.per.ip': int(INT_MAX, 'Connections allowed from one address.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'max.connections.per.ip.overrides': string(
    '',
    'Exceptions to max.connections.per.ip, as host:count; hosts are looked up.',
    { mode: 'cluster-wide' },
  ),
  'max.connections': int(INT_MAX, 'Connections allowed at one time.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'max.connection.creation.rate': int(INT_MAX, 'New connections per second before accepting slows down.', {
    rule: atLeast(0),
    mode: 'cluster-wide',
  }),
  'connections.max.idle.ms': long(600_000, 'Idle time after which a connection is closed; negative means never.'),
  'connection.failed.authentication.delay.ms': int(
    100,
    'Delay before a connection is closed that failed to authenticate.',
    { rule: atLeast(0) },
  ),
  'queued.max.requests': int(
    500,
    'Requests in progress, beyond one of each connection, before the broker stops reading more.',
    { rule: atLeast(1) },
  ),
  'queued.max.request.bytes': long(
    -1,
    'Bytes of requests being received before the broker stops reading more; -1 sets no limit of its own.',
  ),
  'num.network.threads': int(3, 'Threads that read and write sockets of one listener.', {
    rule: atLeast(1),
    mode: 'cluster-wide',
    effective: false,
  }),
}
