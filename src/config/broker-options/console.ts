import { boolean, password, string } from '../option.js'

const OWN = { importance: 'LOW', internal: true, acts: true } as const

/** The web console. */
export const consoleOptions = {
  'console.listener': string(
    null,
    'Address of the web console: a port on loopback, host:port, or :port for every interface. Beyond loopback it ' +
      'needs SASL or console.token. Empty turns it off. Not in Kafka.',
    OWN,
  ),
  'console.token': password(
    'The secret with which people log in to the console of a node without SASL. Not in Kafka.',
    OWN,
  ),
  'console.read.only': boolean(false, 'The console refuses all changes. Not in Kafka.', OWN),
}
