import { ANY_LIST, className, double, list, long, password, string } from '../option.js'

/** Broker options of SASL mechanisms. */
export const saslOptions = {
  'sasl.mechanism.inter.broker.protocol': string('GSSAPI', 'SASL mechanism between brokers.', {
    importance: 'MEDIUM',
    mode: 'per-broker',
    acts: true,
  }),
  'sasl.enabled.mechanisms': list('GSSAPI', 'SASL mechanisms that clients may use.', {
    rule: ANY_LIST,
    importance: 'MEDIUM',
    mode: 'per-broker',
    acts: true,
  }),
  'sasl.server.callback.handler.class': className(null, 'Class that checks SASL credentials.', {
    importance: 'MEDIUM',
    acts: true,
  }),
  'sasl.kerberos.principal.to.local.rules': list('DEFAULT', 'Rules that shorten Kerberos principals.', {
    rule: ANY_LIST,
    importance: 'MEDIUM',
    mode: 'per-broker',
    acts: false,
  }),
  'sasl.jaas.config': password('Login module and credentials for SASL.', {
    importance: 'MEDIUM',
    mode: 'per-broker',
    acts: true,
  }),
  'sasl.client.callback.handler.class': className(null, 'Class that supplies SASL credentials.', {
    importance: 'MEDIUM',
    acts: true,
  }),
  'sasl.login.class': className(null, 'Class that performs the SASL login.', { importance: 'MEDIUM', acts: true }),
  'sasl.login.callback.handler.class': className(null, 'Class that supplies login credentials.', {
    importance: 'MEDIUM',
    acts: true,
  }),
  'sasl.kerberos.service.name': string(null, 'Kerberos name under which the brokers run.', {
    importance: 'MEDIUM',
    mode: 'per-broker',
    acts: false,
  }),
  'sasl.kerberos.kinit.cmd': string('/usr/bin/kinit', 'Path of the kinit command.', {
    importance: 'MEDIUM',
    mode: 'per-broker',
    acts: false,
  }),
  'sasl.kerberos.ticket.renew.window.factor': double(0.8, "Share of a ticket's life after which it is renewed.", {
    importance: 'MEDIUM',
    mode: 'per-broker',
    acts: false,
  }),
  'sasl.kerberos.ticket.renew.jitter': double(0.05, 'Random share of the renewal time of a ticket.', {
    importance: 'MEDIUM',
    mode: 'per-broker',
    acts: false,
  }),
  'sasl.kerberos.min.time.before.relogin': long(60_000, 'Shortest time between two logins.', {
    importance: 'MEDIUM',
    mode: 'per-broker',
    acts: false,
  }),
}
