/** Finds and reads the JAAS file of the process, as Java's class ConfigFile does. */
import { isUtf8 } from 'node:buffer'
import type { SystemProperties } from '../../config/system-properties.js'
import { type JaasEntry, parseJaasSection } from './jaas.js'
import { SaslConfigError, type SaslPorts } from './mechanism.js'
import { fileExists, pathOfUrl, readSmallFile } from './small-file.js'

export const JAAS_FILE = 'java.security.auth.login.config'

/** Matches a property reference, `${name}`. Also matches `${{text}}` and an unclosed `${`, which are not expanded. */
const REFERENCE = /\$\{\{.*?(?:\}\}|$)|\$\{([^}]*)(\})?/gs

type FilePorts = Pick<SaslPorts, 'disk' | 'systemProperties'>

/** Reads the JAAS file, if any. Tries the sections in `names` in order, and returns the first non-empty one. */
export function readJaasFile(names: readonly string[], ports: FilePorts): readonly JaasEntry[] {
  const path = jaasPath(ports)
  if (path === null) return []
  const text = readSmallFile(ports.disk, JAAS_FILE, path, bytes => {
    // Invalid bytes become a lone surrogate. That does no harm in a comment, and the parser refuses it elsewhere.
    const decoded = new TextDecoder().decode(bytes)
    return isUtf8(bytes) ? decoded : decoded.replaceAll('\ufffd', '\udc00')
  })
  return parseJaasSection(text, path, names, value => expand(value, ports.systemProperties))
}

function jaasPath({ disk, systemProperties }: FilePorts): string | null {
  const exists = (path: string): boolean => fileExists(disk, path)
  const given = systemProperties.get(JAAS_FILE)
  if (given === undefined) {
    const path = expand(`\${user.home}\${/}.java.login.config`, systemProperties)
    return path !== null && exists(path) ? path : null
  }
  // Drop a leading '='. In Java, `-Dproperty==path` means that only this file is read.
  const name = expand(given.replace(/^=/, ''), systemProperties)
  if (name === null) throw new SaslConfigError(`${JAAS_FILE}: a system property in ${given} is not set with -D`)
  if (/^(https?|ftp|jar):/i.test(name)) throw new SaslConfigError(`${JAAS_FILE}: expected a path or a file: URL`)
  if (!/^file:/i.test(name)) return name
  // Java also accepts a URL with a relative path, and one whose path is not percent-encoded.
  const literal = name.replace(/^file:(\/\/(?=\/))?/i, '')
  if (!literal.startsWith('/')) return exists(literal) ? literal : literal.replaceAll('%20', ' ')
  return /[%#?]/.test(literal) && exists(literal) ? literal : pathOfUrl(JAAS_FILE, name)
}

/** Replaces each `${name}` by that system property. Returns null if a property is not set. */
function expand(value: string, properties: SystemProperties): string | null {
  let isComplete = true
  const expanded = value.replace(REFERENCE, (whole, name: string, end: string | undefined) => {
    if (end === undefined) return whole
    const found = name === '/' ? (properties.get('file.separator') ?? '/') : properties.get(name)
    if (found === undefined) isComplete = false
    return found ?? ''
  })
  return isComplete ? expanded : null
}
