import type { ExplainedDifference } from '../part.js'

const FAILS = /^fails$/
const WORKS = /^TLSv1/

/** docs/reference/security.md lists these for users. */
export const explained: readonly ExplainedDifference[] = [
  {
    name: /a signature with SHA-1$/,
    ottla: FAILS,
    reason: 'Signatures with SHA-1 can be forged. Java refuses them only below public authorities.',
  },
  {
    name: /: (an expired root|a (path|name) that the root forbids)$/,
    ottla: FAILS,
    reason: 'The dates and constraints of a trusted certificate count. Java takes only its name and key.',
  },
  {
    name: /: a trusted intermediate with version 1$/,
    ottla: FAILS,
    reason: "A trusted certificate of version 1 issues others only if it is a root, because it may be a client's.",
  },
  {
    name: /: the key exchange RSA with keyUsage=keyEncipherment, on request$/,
    ottla: WORKS,
    reason: '`ssl.cipher.suites` turns on the key exchange RSA. Java also needs a change of `java.security`.',
  },
  {
    name: /: a JCEKS key store$/,
    ottla: FAILS,
    reason: 'JCEKS stores are not read. The message has the command that converts them.',
  },
  {
    name: /: the host kafka_1 /,
    ottla: WORKS,
    reason: 'A host name may have underscores, as those of containers do. The certificate must still cover it.',
  },
  {
    name: /: a trust store of openssl pkcs12 -nokeys$/,
    ottla: WORKS,
    reason: 'A PKCS12 file that has only certificates is a trust store. Java wants a mark that only keytool sets.',
  },
  {
    name: /server: (a key in PBE-(MD5-RC2-64|SHA1-2?DES)|ssl\.key\.password=not needed)$/,
    ottla: WORKS,
    reason: 'Some own keys are opened that Java cannot open: in three old ciphers, and with a needless password.',
  },
]
