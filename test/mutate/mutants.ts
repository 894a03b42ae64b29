/** Finds the mutants of a TypeScript file, and compiles the file with one of them or with probes for all of them. */
import { createHash } from 'node:crypto'
import { parseSync, transformSync } from 'rolldown/utils'

/** Replaces the text from `start` to `end`. If both are equal, the edit is an insertion. */
type Edit = readonly [start: number, end: number, text: string]
/** A node of the ESTree. Its other fields depend on its type. */
// biome-ignore lint/suspicious/noExplicitAny: rolldown does not export the types of the nodes.
type Node = { type: string; start: number; end: number } & Record<string, any>

export interface Mutant {
  /** The hash of `key`. */
  readonly id: string
  /** `FILE | FUNCTION | CHANGE`. It has no line number, so that it stays the same when other lines change. */
  readonly key: string
  readonly path: string
  readonly line: number
  readonly lastLine: number
  readonly change: string
  readonly edits: readonly Edit[]
  /**
   * Edits that keep the code's behaviour,
   * but report the mutant's id whenever the mutant would have behaved differently.
   */
  readonly probe: readonly Edit[]
}

type Site = { node: Node; change: string; edits: Edit[]; probe: (id: string) => Edit[] }

const SHOWN_CODE_MAX = 100
const MOVED_BOUNDS: Readonly<Record<string, string>> = { '<': '<=', '<=': '<', '>': '>=', '>=': '>' }
/** Calls that are not mutated: logging, assertions, error constructors, and `super`, which the compiler requires. */
const IGNORED_CALLEE = /(^|[.#])logger(\??\.\w+|\[\w+\])$|^assert(\.\w+)?$|^super$|^\w*Error$/

export function hashOf(...texts: string[]): string {
  return createHash('sha256').update(texts.join('\0')).digest('hex').slice(0, 12)
}

/** Returns whether a syntax node only logs, asserts or builds a message. Tests need not notice changes in such code. */
function isIgnored(node: Node, text: string): boolean {
  if (node.type === 'TemplateLiteral') return true
  if (node.type === 'ExpressionStatement' || node.type === 'ChainExpression') return isIgnored(node.expression, text)
  if (node.type === 'BlockStatement') return node.body.length > 0 && node.body.every((n: Node) => isIgnored(n, text))
  if (node.type === 'IfStatement')
    return isIgnored(node.consequent, text) && isIgnored(node.alternate ?? node.consequent, text)
  if (node.callee === undefined) return false
  const callee = text.slice(node.callee.start, node.callee.end)
  const assertions = text
    .match(/\{[^{}]*\}(?= from '[^']*invariants\.js')/g)
    ?.join()
    .match(/\w+/g)
  return IGNORED_CALLEE.test(callee) || (assertions?.includes(callee) ?? false)
}

/**
 * Lists the mutations of one syntax node. Inserted text never begins with a bracket, because without semicolons that
 * would continue the previous line.
 */
function listSites(node: Node, text: string): Site[] {
  const show = (part: Node) => {
    const code = text.slice(part.start, part.end).replace(/\s+/g, ' ')
    return `\`${code.length > SHOWN_CODE_MAX ? `${code.slice(0, SHOWN_CODE_MAX)}…` : code}\``
  }
  const wrap = (part: Node, before: string, after: string): Edit[] => [
    [part.start, part.start, before],
    [part.end, part.end, after],
  ]
  const whenReached = (part: Node, change: string, edits: Edit[]): Site => {
    return { node: part, change, edits, probe: id => wrap(part, `$last($hit('${id}'), (`, '))') }
  }
  // Forces a condition to `value`. The condition is still evaluated, so the mutant keeps its side effects.
  const fix = (part: Node, value: boolean, change: string): Site => {
    const probe = (id: string) => wrap(part, `$differs('${id}', ${value}, (`, '))')
    return { node: part, change, edits: wrap(part, 'Boolean((', `, ${value}))`), probe }
  }

  const sites: Site[] = []
  const { type, test, operator, left, right, expression } = node
  if (test && type !== 'SwitchCase' && test.type !== 'Literal') {
    sites.push(whenReached(test, `negate ${show(test)}`, wrap(test, '!(', ')')))
    if (type === 'IfStatement' || type === 'ConditionalExpression') {
      sites.push(fix(test, true, `always ${show(test)}`), fix(test, false, `never ${show(test)}`))
    }
  }
  if (type === 'LogicalExpression' && operator !== '??') {
    for (const operand of [left, right].filter(operand => operand.operator !== operator)) {
      sites.push(fix(operand, operator === '&&', `remove the operand ${show(operand)} of ${operator}`))
    }
  }
  if (type === 'BinaryExpression' && operator in MOVED_BOUNDS) {
    const at = left.end + text.slice(left.end).match(/^(\s|\)|\/\/.*|\/\*[\s\S]*?\*\/)*/)![0].length
    const replace = (other: string): Edit => [at, at + operator.length, other]
    const probe = (id: string) => [...wrap(node, `$compare('${id}', '${operator}', `, ')'), replace(',')]
    const moved = MOVED_BOUNDS[operator]!
    sites.push({ node, change: `use ${moved} in ${show(node)}`, edits: [replace(moved)], probe })
  }
  if (type === 'BinaryExpression' && /^[+-]$/.test(operator) && /^1n?$/.test(right.raw ?? '')) {
    sites.push(whenReached(node, `drop ${operator} 1 in ${show(node)}`, [[right.start, right.start + 1, '0']]))
  }
  if (type === 'ExpressionStatement') {
    const { start, end } = expression
    const isAwait = expression.type === 'AwaitExpression'
    const inner = isAwait || expression.operator === 'void' ? expression.argument : expression
    if (/^(Call|Chain)Expression$/.test(inner.type) && !isIgnored(inner, text)) {
      sites.push(whenReached(expression, `drop the call ${show(expression)}`, [[start, end, 'void 0']]))
    }
    const withoutAwait: Edit = [start, start + 'await'.length, 'void']
    if (isAwait) sites.push(whenReached(expression, `drop the await of ${show(inner)}`, [withoutAwait]))
  }
  return sites
}

export function findMutants(path: string, text: string): Mutant[] {
  const { program, errors } = parseSync(path, text, { preserveParens: false })
  if (errors.length > 0) throw new Error(`${path}: ${errors[0]!.message}`)
  const found: (Site & { name: string })[] = []
  const lineOf = (offset: number) => text.slice(0, offset).split('\n').length
  const visit = (node: Node, owner: string): void => {
    if (isIgnored(node, text)) return
    if (/^(FunctionDeclaration|MethodDefinition)$/.test(node.type)) owner = (node.id ?? node.key)?.name ?? owner
    for (const site of listSites(node, text)) {
      found.push({ ...site, name: `${path} | ${owner} | ${site.change}` })
    }
    for (const child of Object.values(node).flat()) if (typeof child?.type === 'string') visit(child, owner)
  }
  visit(program as Node, '-')
  return found.map(site => {
    const { name, node, change, edits, probe } = site
    // Give identical mutants in a function keys such as "#1 of 2". Adding an identical guard then changes all their
    // keys, so the new guard is not mistaken for an older one that is listed as equivalent.
    const equal = found.filter(other => other.name === name)
    const key = equal.length === 1 ? name : `${name} #${equal.indexOf(site) + 1} of ${equal.length}`
    const id = hashOf(key)
    return { id, key, path, line: lineOf(node.start), lastLine: lineOf(node.end), change, edits, probe: probe(id) }
  })
}

function compile(path: string, text: string, edits: readonly Edit[]): string {
  let edited = ''
  let at = 0
  for (const [start, end, replacement] of edits.toSorted((a, b) => a[0] - b[0] || a[1] - b[1])) {
    edited += text.slice(at, start) + replacement
    at = end
  }
  const options = { target: 'es2025', tsconfig: false, typescript: { onlyRemoveTypeImports: true } }
  const { code, errors } = transformSync(path, edited + text.slice(at), options)
  if (errors.length > 0) throw new Error(`${path} does not compile after a change: ${errors[0]!.message}`)
  return code
}

export function compileMutant(text: string, mutant: Mutant): string {
  return compile(mutant.path, text, mutant.edits)
}

/**
 * Compiles a file with probes for all its mutants. When a mutant would have behaved differently, its probe appends the
 * mutant's id to `reportPath`. This also works in workers and child processes.
 */
export function compileProbes(path: string, text: string, mutants: readonly Mutant[], reportPath: string): string {
  // If probes begin at the same position, the outer one must open first.
  // Their ends are just brackets, so need no order.
  const outerFirst = mutants.toSorted((a, b) => b.probe[1]![0] - a.probe[1]![0])
  return `import { appendFileSync as $append } from 'node:fs'
const $seen = new Set()
function $hit(id) { if (!$seen.has(id)) { $seen.add(id); $append(${JSON.stringify(reportPath)}, id + '\\n') } }
function $last(_, value) { return value }
function $differs(id, fixed, value) { if (value !== fixed) $hit(id); return value }
function $compare(id, operator, a, b) {
  if (a <= b && a >= b) $hit(id)
  return operator === '<' ? a < b : operator === '<=' ? a <= b : operator === '>' ? a > b : a >= b
}
${compile(
  path,
  text,
  outerFirst.flatMap(mutant => mutant.probe),
)}`
}
