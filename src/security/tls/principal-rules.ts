import { javaPattern } from './java-pattern.js'

/** The user name for a distinguished name, or null if there is no rule for it. */
export type PrincipalRules = (distinguishedName: string) => string | null

/** One rule with its separator. Pattern and replacement may contain commas and escaped slashes. */
const RULE = /^(?:DEFAULT|RULE:((?:\\.|[^\\/])*)\/((?:\\.|[^\\/])*)\/([LU]?))\s*(?:,[\s,]*|$)/

/** Parses ssl.principal.mapping.rules. The first rule that matches the whole name applies. */
export function parsePrincipalRules(text: string): PrincipalRules {
  const rules: PrincipalRules[] = []
  for (let rest = text.replace(/^[\s,]+/, ''); rest !== '';) {
    try {
      const match = RULE.exec(rest)
      if (match === null) throw new Error('expected DEFAULT or RULE:pattern/replacement/, optionally with L or U')
      rules.push(match[1] === undefined ? name => name : compileRule(match[1], match[2]!, match[3]!))
      rest = rest.slice(match[0].length)
    } catch (cause) {
      throw new Error(`ssl.principal.mapping.rules: invalid rule at '${rest}': ${(cause as Error).message}`, { cause })
    }
  }
  return name => rules.reduce<string | null>((user, rule) => user ?? rule(name), null)
}

function compileRule(pattern: string, replacement: string, letterCase: string): PrincipalRules {
  const { source, flags } = javaPattern(pattern)
  const whole = new RegExp(`^(?:${source})$`, flags)
  const each = new RegExp(source, `${flags}g`)
  const template = translateReplacement(replacement, new RegExp(`|${source}`, flags).exec('')!)
  return name => {
    if (!whole.test(name)) return null
    // Replace every match, as Kafka does. That makes a difference for patterns without ^ and $.
    const user = name.replace(each, template)
    return letterCase === 'L' ? user.toLowerCase() : letterCase === 'U' ? user.toUpperCase() : user
  }
}

/** Converts a Java regex replacement string to JavaScript syntax. `sample` supplies the pattern's group names. */
function translateReplacement(replacement: string, sample: RegExpExecArray): string {
  return replacement.replace(
    /\\(.)|\$(?:(\d)|\{(\w+)\})?/g,
    (found, escaped?: string, digit?: string, name?: string) => {
      if (escaped !== undefined) return escaped === '$' ? '$$' : escaped
      // As in Kafka, `$n` stays literal text if the pattern has no group n.
      if (digit !== undefined) return digit === '0' ? '$&' : found
      if (name !== undefined && name in (sample.groups ?? {})) return `$<${name}>`
      throw new Error(`'${found}' in the replacement names no group`)
    },
  )
}
