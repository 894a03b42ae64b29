/** Generates text that matches a `pattern`, such as "AAA" for `^[A-Z]{3}$`. For `a|b`, it picks `a`. */
import { valueOr } from '#storage/control-flow.js'
import type { Budget } from '../budget.js'

const TOKEN =
  /\((?:\?(?::|<\w+>))?|\[\^?(?:\\.|[^\\\]])*\]|\\[pP]\{\w+\}|\\u\w{4}|\\.|\{\d+(?:,\d*)?\}\??|[*+?]\??|./gsu
const QUANTIFIER = /^(?:\{(\d+)|[*+?])/
const CANDIDATES = [...'aA0', ...Array.from({ length: 95 }, (_, index) => String.fromCharCode(32 + index))]

/** Returns an example for a pattern. It repeats the first repeatable part to reach `lengthMin`. */
export function patternExample(pattern: string, lengthMin: number, budget: Budget): string {
  const tokens = pattern.match(TOKEN) ?? []
  budget.spend(8 * tokens.length)
  let at = 0
  let missing = 0

  const sequence = (): string => {
    let first: string | undefined
    let text = ''
    for (let token = tokens[at++]; token !== undefined && token !== ')'; token = tokens[at++]) {
      if (token === '|') {
        first ??= text
        continue
      }
      const part = token.startsWith('(') ? budget.nested(sequence) : characterFor(token)
      const quantifier = QUANTIFIER.test(tokens[at] ?? '') ? tokens[at++]! : '{1}'
      let count = Number(QUANTIFIER.exec(quantifier)![1] ?? Number(quantifier.startsWith('+')))
      if (part !== '' && /^[*+]|,/.test(quantifier)) {
        count += Math.ceil(missing / part.length)
        missing = 0
      }
      budget.spend((part.length * count) / 8)
      text += part.repeat(part === '' ? 0 : count)
    }
    return first ?? text
  }

  const shortest = sequence()
  if (shortest.length >= lengthMin) return shortest
  at = 0
  missing = lengthMin - shortest.length
  return sequence().padEnd(lengthMin, 'x')
}

/** Finds a character that matches a token. RegExp is safe here, because a single token cannot backtrack. */
function characterFor(token: string): string {
  if (/^([$^]|\\[bBAzZ])$/.test(token)) return ''
  if (!/^[.[\\]/.test(token)) return token
  const matcher = valueOr(() => new RegExp(`^${token}$`, token.includes('\\p{') ? 'u' : ''), null)
  return CANDIDATES.find(character => matcher?.test(character)) ?? ''
}
