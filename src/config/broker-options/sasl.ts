import { ANY_LIST, className, double, int, list, long, password, string } from '../option.js'

export const saslOptions = {
  'sasl.mechanism.inter.broker.protocol': string('GSSAPI', 'SASL mechanism between brokers.', {
    importance: 'MEDIUM',
    mode: 'per-broker',
  }),
  'sasl.enabled.mechanisms': list('GSSAPI', 'SASL mechanisms that clients may use.', {
    rule: ANY_LIST,
    importance: 'MEDIUM',
    mode: 'per-broker',
  }),
  'sasl.server.callback.handler.class': className(null, 'Class that checks SASL credentials.', {
    importance: 'MEDIUM',
  }),
  'sasl.kerberos.principal.to.local.rules': list('DEFAULT', 'Rules that shorten Kerberos principals.', {
    rule: ANY_LIST,
    importance: 'MEDIUM',
    mode: 'per-broker',
    effective: false,
  }),
  'sasl.jaas.config': password('JAAS login module and credentials for SASL.', {
    importance: 'MEDIUM',
    mode: 'per-broker',
  }),
  'sasl.client.callback.handler.class': className(null, 'Class that supplies SASL credentials.', {
    importance: 'MEDIUM',
  }),
  'sasl.login.class': className(null, "Class that implements Kafka's Login interface for SASL.", {
    importance: 'MEDIUM',
  }),
  'sasl.login.callback.handler.class': className(null, 'Class that supplies the credentials for SASL authentication.', {
    importance: 'MEDIUM',
  }),
  'sasl.kerberos.service.name': string(null, 'Kerberos name under which the brokers run.', {
    importance: 'MEDIUM',
    mode: 'per-broker',
    effective: false,
  }),
  'sasl.kerberos.kinit.cmd': string('/usr/bin/kinit', 'Path of the kinit command.', {
    importance: 'MEDIUM',
    mode: 'per-broker',
    effective: false,
  }),
  'sasl.kerberos.ticket.renew.window.factor': double(0.8, "Share of a ticket's life after which it is renewed.", {
    importance: 'MEDIUM',
    mode: 'per-broker',
    effective: false,
  }),
  'sasl.kerberos.ticket.renew.jitter': double(0.05, 'Random share of the renewal time of a ticket.', {
    importance: 'MEDIUM',
    mode: 'per-broker',
    effective: false,
  }),
  'sasl.kerberos.min.time.before.relogin': long(
    60_000,
    'Shortest time between two attempts to refresh a Kerberos ticket.',
    {
      importance: 'MEDIUM',
      mode: 'per-broker',
      effective: false,
    },
  ),
}

/** Broker options of logins and principals. */
export const securityOptions = {
  'connections.max.reauth.ms': long(0, 'Age at which a SASL connection must authenticate again; 0 means never.', {
    importance: 'MEDIUM',
  }),
  'sasl.server.max.receive.size': int(524_288, 'Largest message accepted before authentication.', {
    importance: 'MEDIUM',
  }),
  'security.providers': string(null, 'Classes that provide security algorithms.', {
    importance: 'LOW',
    effective: false,
  }),
  'principal.builder.class': className(
    'org.apache.kafka.common.security.authenticator.DefaultKafkaPrincipalBuilder',
    'Class that turns a connection into a principal.',
    { importance: 'MEDIUM', mode: 'per-broker', effective: false },
  ),
}
