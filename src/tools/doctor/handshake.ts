/** Explains why a client failed at an address that accepts TCP connections. */

import type { SecurityProtocol } from '../../config/listeners.js'
import { addressText } from '../../runtime/host-addresses.js'
import { datesFinding, rejectionFinding } from './certificate.js'
import type { Visit } from './client.js'
import { type Finding, newError } from './finding.js'
import { type Probed, probe, type Resolved } from './probe.js'

export interface FailedStep {
  readonly stage: 'tls' | 'login' | 'versions' | 'metadata'
  readonly error: Error
}

const CLOSED = /closed|ECONNRESET|EPIPE/
const LOGIN_MODULES: Readonly<Record<string, string>> = {
  'SCRAM-SHA-512': 'scram.ScramLoginModule',
  'SCRAM-SHA-256': 'scram.ScramLoginModule',
  PLAIN: 'plain.PlainLoginModule',
}

export function protocolOf(isTls: boolean, isSasl: boolean): SecurityProtocol {
  return `${isSasl ? 'SASL_' : ''}${isTls ? 'SSL' : 'PLAINTEXT'}`
}

export async function explainFailure(target: Resolved, visit: Visit, failure: FailedStep): Promise<Finding> {
  const probed = await probe(target, visit)
  const at = addressText(target)
  if (probed.reply.kind === 'other') {
    return newError('not-kafka', {
      problem: `${at} speaks ${probed.reply.isHttp ? 'HTTP' : 'another protocol'}, not the protocol of Kafka.`,
      fix: "Take a port from the broker's `listeners`. A proxy must pass TCP on unchanged. Set in the client:",
      settings: { 'bootstrap.servers': at.replace(/\d+$/, '<port>') },
    })
  }
  const finding =
    protocolFinding(at, visit, probed, failure) ??
    tlsFinding(target, visit, probed, failure) ??
    loginFinding(at, visit, probed, failure)
  return finding ?? noResponse(at, visit, probed, failure)
}

function protocolFinding(
  at: string,
  { security }: Visit,
  { isTls, reply }: Probed,
  failure: FailedStep,
): Finding | null {
  if (reply.kind !== 'kafka' && !isTls) return null
  const own = protocolOf(security.tls !== null, security.mechanism !== null)
  const mechanisms = reply.kind === 'kafka' ? reply.mechanisms : null
  // Our probe cannot detect SASL behind mutual TLS. But a SASL listener answers ApiVersions and then closes the
  // connection at the first other request without a login, so treat that as a sign of SASL.
  const seemsSasl = security.mechanism !== null || (failure.stage === 'metadata' && CLOSED.test(failure.error.message))
  const needed = protocolOf(isTls, reply.kind === 'kafka' ? mechanisms !== null : seemsSasl)
  if (own === needed) return null
  const login = mechanisms === null || security.mechanism !== null ? {} : loginSettings(mechanisms)
  return newError('wrong-protocol', {
    problem: `${at} uses ${needed}${mechanisms ? ` (${mechanisms.join(', ')})` : ''}, but the client uses ${own}.`,
    fix:
      security.tls !== null && !isTls
        ? 'Use the port of a listener with TLS. To connect without encryption instead, set in the client:'
        : 'Set in the client, and in the file for --command-config:',
    settings: { 'security.protocol': needed, ...login },
  })
}

function tlsFinding(target: Resolved, visit: Visit, probed: Probed, { stage, error }: FailedStep): Finding | null {
  const { isTls, certificate, reply } = probed
  if (!isTls) return null
  const at = addressText(target)
  const code = codeOf(error)
  const dates = certificate && datesFinding(target, certificate, visit.wallTime())
  const rejection = dates?.severity === 'error' ? dates : rejectionFinding(target, certificate, code)
  if (rejection !== null) return rejection
  // With TLS 1.3, the broker checks the client's certificate after the client has finished its handshake. So a
  // connection that closes right afterwards probably means a rejected certificate.
  const isDropped = stage !== 'tls' && reply.kind === 'closed' && CLOSED.test(error.message)
  if (isDropped || /ALERT_(UNKNOWN_CA|\w*CERTIFICATE)/.test(code)) {
    return newError('client-certificate', {
      problem: `${at} ends the connection after the TLS handshake: the client has no certificate that it accepts.`,
      fix: "Get a certificate from an authority in the broker's trust store, and set in the client:",
      settings: { 'ssl.keystore.type': 'PEM', 'ssl.keystore.location': '<file with key and certificate>' },
    })
  }
  if (stage !== 'tls') return null
  return newError('tls-failed', {
    problem: `${at}: ${error.message}.`,
    fix:
      'The log of the broker has its reason. If it has only cipher suites named TLS_RSA_*, list one in the ' +
      "client's ssl.cipher.suites. Otherwise, if it needs no client certificate, allow more in the client:",
    settings: { 'ssl.protocol': 'TLSv1.3', 'ssl.enabled.protocols': 'TLSv1.2,TLSv1.3', 'ssl.cipher.suites': '' },
  })
}

function loginFinding(at: string, { security }: Visit, { isTls, reply }: Probed, failure: FailedStep): Finding | null {
  if (failure.stage !== 'login' || (reply.kind !== 'kafka' && !isTls)) return null
  const { name, loginAdvice } = security.mechanism!
  const offered = (reply.kind === 'kafka' && reply.mechanisms) || [name]
  if (!offered.includes(name)) {
    return newError('sasl-mechanism', {
      problem: `${at} offers ${offered.join(', ')}, but the client authenticates with ${name}.`,
      fix: `Add ${name} to the broker's sasl.enabled.mechanisms, or set in the client:`,
      settings: loginSettings(offered),
    })
  }
  return newError('login-failed', {
    problem: `Authentication at ${at} failed: ${failure.error.message}.`,
    fix: loginAdvice ?? `Check that the user has credentials for ${name}, and set them in the client:`,
    ...(loginAdvice === undefined && { settings: loginSettings([name]) }),
  })
}

function loginSettings(offered: readonly string[]): Record<string, string> {
  const known = Object.keys(LOGIN_MODULES).find(name => offered.includes(name))
  return {
    'sasl.mechanism': known ?? offered[0] ?? '<mechanism>',
    'sasl.jaas.config':
      known === undefined
        ? '<login module and credentials>'
        : `org.apache.kafka.common.security.${LOGIN_MODULES[known]} required username="<user>" password="<password>";`,
  }
}

function noResponse(at: string, { stepMs }: Visit, { reply }: Probed, { error }: FailedStep): Finding {
  if (reply.kind === 'closed') {
    return newError('no-response', {
      problem: `${at} accepts connections and closes them without a response.`,
      fix:
        'The broker may be at max.connections or max.connections.per.ip. If a proxy or a container publishes ' +
        'this port, the broker behind it must run, and listen on more than localhost:',
      settings: { listeners: '<listener>://0.0.0.0:<port>,<other listeners>' },
    })
  }
  const what = reply.kind === 'silent' ? `does not respond within ${stepMs} ms` : `a request failed: ${error.message}`
  return newError('no-response', {
    problem: `${at} accepts connections, but ${what}.`,
    fix:
      "Read the broker's log. It may be overloaded, at max.connections, or still waiting for the nodes in " +
      'controller.quorum.voters. On a slow network, raise --timeout. Give the addresses of all brokers, so that ' +
      'the others can report on this one.',
  })
}

/** Finds the first error code in an error's chain of causes, or returns ''. */
export function codeOf(error: unknown): string {
  for (let at = error; at instanceof Error; at = at.cause) {
    const { code } = at as NodeJS.ErrnoException
    if (typeof code === 'string') return code
  }
  return ''
}
