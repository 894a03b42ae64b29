import { ANY_LIST, className, double, int, list, long, password, string } from '../option.js'

export const saslOptions = {
  'sasl.mechanism.inter.broker.protocol': string('GSSAPI', 'SASL mechanism between brokers.', { mode: 'per-broker' }),
  'sasl.enabled.mechanisms': list('GSSAPI', 'SASL mechanisms that clients may use.', {
    rule: ANY_LIST,
    mode: 'per-broker',
  }),
  'sasl.server.callback.handler.class': className(null, 'Class that checks SASL credentials.'),
  'sasl.kerberos.principal.to.local.rules': list('DEFAULT', 'Rules that shorten Kerberos principals.', {
    rule: ANY_LIST,
    mode: 'per-broker',
    effective: false,
  }),
  'sasl.jaas.config': password('JAAS login module and credentials for SASL.', { mode: 'per-broker' }),
  'sasl.client.callback.handler.class': className(null, 'Class that supplies SASL credentials.'),
  'sasl.login.class': className(null, "Class that implements Kafka's Login interface for SASL."),
  'sasl.login.callback.handler.class': className(null, 'Class that supplies the credentials for SASL authentication.'),
  'sasl.kerberos.service.name': string(null, 'Kerberos name under which the brokers run.', {
    mode: 'per-broker',
    effective: false,
  }),
  'sasl.kerberos.kinit.cmd': string('/usr/bin/kinit', 'Path of the kinit command.', {
    mode: 'per-broker',
    effective: false,
  }),
  'sasl.kerberos.ticket.renew.window.factor': double(0.8, "Share of a ticket's life after which it is renewed.", {
    mode: 'per-broker',
    effective: false,
  }),
  'sasl.kerberos.ticket.renew.jitter': double(0.05, 'Random share of the renewal time of a ticket.', {
    mode: 'per-broker',
    effective: false,
  }),
  'sasl.kerberos.min.time.before.relogin': long(
    60_000,
    'Shortest time between two attempts to refresh a Kerberos ticket.',
    {
      mode: 'per-broker',
      effective: false,
    },
  ),
}

/** Broker options of logins and principals. */
export const securityOptions = {
  'connections.max.reauth.ms': long(0, 'Age at which a SASL connection must authenticate again; 0 means never.'),
  'sasl.server.max.receive.size': int(524_288, 'Largest message accepted before authentication.'),
  'security.providers': string(null, 'Classes that provide security algorithms.', { effective: false }),
  'principal.builder.class': className(
    'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder',
    'Class that turns a connection into a principal.',
    { mode: 'per-broker', effective: false },
  ),
}
