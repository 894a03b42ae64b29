/**
 * In a properties file, the last line for a config wins. People often secure a file by appending lines, so a repeated
 * config is refused only if the later line takes back a protection.
 */
import { listenerBaseName } from '../options.js'
import { GUARDS, isDefault } from './names.js'

/** The values of some configs, from the most open to the most closed. */
const STRICTNESS: Readonly<Record<string, readonly string[]>> = {
  'ssl.client.auth': ['none', 'requested', 'required'],
  'allow.everyone.if.no.acl.found': ['true', 'false'],
  'console.read.only': ['false', 'true'],
  'security.inter.broker.protocol': ['plaintext', 'ssl', 'sasl_plaintext', 'sasl_ssl'],
}

export function undoesProtection(name: string, earlierText: string, laterText: string): boolean {
  const base = listenerBaseName(name) ?? name
  const [earlier, later] = [earlierText.trim().toLowerCase(), laterText.trim().toLowerCase()]
  if (Object.hasOwn(STRICTNESS, base)) return STRICTNESS[base]!.indexOf(later) < STRICTNESS[base]!.indexOf(earlier)
  if (name === 'listeners')
    return /(ssl|sasl)\w*:\/\//.test(earlier) && !/ssl|sasl/.test(later) && /plaintext:/.test(later)
  if (name === 'listener.security.protocol.map') {
    const entriesOf = (text: string) => text.split(',').map(entry => entry.split(':').map(part => part.trim()))
    const last = new Map(entriesOf(later) as [string, string][])
    return entriesOf(earlier).some(([listener, protocol = '']) =>
      ['ssl', 'sasl'].some(layer => protocol.includes(layer) && last.get(listener!)?.includes(layer) === false),
    )
  }
  const guard = GUARDS.find(one => base.endsWith(one) && (name !== base || one === name))
  return guard !== undefined && !isDefault(guard, earlierText) && (later === '' || isDefault(guard, laterText))
}
