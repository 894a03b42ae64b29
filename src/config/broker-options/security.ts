import { className, int, long, string } from '../option.js'

/** Broker options of logins and principals. */
export const securityOptions = {
  'connections.max.reauth.ms': long(0, 'Age at which a SASL connection must authenticate again; 0 means never.', {
    importance: 'MEDIUM',
    acts: true,
  }),
  'sasl.server.max.receive.size': int(524_288, 'Largest message accepted before authentication.', {
    importance: 'MEDIUM',
    acts: true,
  }),
  'security.providers': string(null, 'Classes that provide security algorithms.', { importance: 'LOW', acts: false }),
  'principal.builder.class': className(
    'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder',
    'Class that turns a connection into a principal.',
    { importance: 'MEDIUM', mode: 'per-broker', acts: false },
  ),
}
