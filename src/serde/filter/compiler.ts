/** Compiles the syntax tree to closures. The user's text is never evaluated as JavaScript. */
import type { ASTNode } from '@marcbachmann/cel-js'
import { closestName } from '../../config/closest-name.js'
import { wallTime } from '../../runtime/node/real-time.js'
import { Instant } from '../formats/values.js'
import { negate, operate } from './arithmetic.js'
import { compare, equal, isIn, toMapKey } from './compare.js'
import { parseDecimal } from './decimals.js'
import { FUNCTIONS } from './functions.js'
import type { ImpossibleTexts } from './impossible-texts.js'
import { MACROS } from './macros.js'
import { lookUp, missingMember } from './members.js'
import { ABSENT, described, type Operand, type Result, typeError, Unknown, worse } from './operands.js'
import type { FilterPatterns } from './patterns.js'
import type { Scope } from './scope.js'
import type { Syntax } from './syntax.js'
import { NANOS_PER_MS } from './times.js'

type Evaluate<T = Result> = () => T
type Test = Evaluate<boolean | Unknown>
type NodeOf<Op> = Extract<ASTNode, { readonly op: Op }>
type Operation = (left: Operand, right: Operand, scope: Scope) => Result

const UNKNOWN_STEPS = 20

const VARIABLES = new Map<string, (scope: Scope) => Evaluate>([
  ['key', scope => () => scope.key()],
  ['value', scope => () => scope.value()],
  ['headers', scope => () => scope.headers()],
  ['timestamp', scope => () => scope.timestamp()],
  ['offset', scope => () => BigInt(scope.record.offset)],
  ['partition', scope => () => BigInt(scope.record.partition)],
  ['topic', scope => () => scope.record.topic],
])
const TYPE_NAMES = ['null_type', 'bool', 'int', 'double', 'string', 'bytes', 'list', 'map']

function ordered(holds: (order: number) => boolean): Operation {
  return (left, right, scope) => {
    const order = compare(left, right, scope)
    return order instanceof Unknown ? order : holds(order)
  }
}

const OPERATIONS = {
  '==': equal,
  '!=': (left, right, scope) => not(equal(left, right, scope)),
  '<': ordered(order => order < 0),
  '<=': ordered(order => order <= 0),
  '>': ordered(order => order > 0),
  '>=': ordered(order => order >= 0),
  in: isIn,
  '+': (left, right, scope) => operate('+', left, right, scope),
  '-': (left, right, scope) => operate('-', left, right, scope),
  '*': (left, right, scope) => operate('*', left, right, scope),
  '/': (left, right, scope) => operate('/', left, right, scope),
  '%': (left, right, scope) => operate('%', left, right, scope),
} satisfies Record<string, Operation>

function not(result: boolean | Unknown): boolean | Unknown {
  return result instanceof Unknown ? result : !result
}

/** Compiles one filter. Its methods throw FormatError for mistakes that are found at compile time. */
export class Compiler {
  readonly #syntax: Syntax
  readonly #scope: Scope
  readonly #patterns: FilterPatterns
  readonly #impossibleTexts: ImpossibleTexts
  /** The variables of the enclosing macros. */
  readonly #locals: string[] = []
  /** The closures whose result is the same for all records. */
  readonly #constants = new Set<Evaluate>()
  #nodes = 0

  constructor(syntax: Syntax, scope: Scope, patterns: FilterPatterns, impossibleTexts: ImpossibleTexts) {
    this.#syntax = syntax
    this.#scope = scope
    this.#patterns = patterns
    this.#impossibleTexts = impossibleTexts
  }

  condition(node: ASTNode): Test {
    const evaluate = this.expression(node)
    if (this.#constants.has(evaluate) && typeof evaluate() !== 'boolean') {
      const hint = 'Compare a field with it: value.status == "FAILED", or value.status in ["NEW", "FAILED"]'
      throw this.#syntax.mistake(node, `expected a condition, not ${described(evaluate() as Operand)}`, hint)
    }
    let text: string | undefined
    return () => {
      const result = evaluate()
      if (typeof result === 'boolean' || result instanceof Unknown) return result
      this.#scope.spend(UNKNOWN_STEPS)
      text ??= this.#syntax.textOf(node)
      return typeError(`${text} is ${described(result)}, not true or false`, result)
    }
  }

  expression(node: ASTNode): Evaluate {
    this.#nodes++
    switch (node.op) {
      case 'value':
        return this.#constant(this.#literal(node))
      case 'id':
        return this.#variable(node)
      case '.':
        return this.#member(node.args[0], this.#constant(node.args[1]))
      case '[]':
        return this.#member(node.args[0], this.expression(node.args[1]))
      case 'call':
        return this.#call(node, node.args[0], node.args[1])
      case 'rcall':
        return this.#call(node, node.args[0], [node.args[1], ...node.args[2]])
      case 'list':
        return this.#aggregate(node, node.args, items => items)
      case 'map':
        return this.#aggregate(node, node.args.flat(), items => buildMap(items, this.#scope))
      case '&&':
      case '||':
        return logical(this.condition(node.args[0]), this.condition(node.args[1]), node.op === '||')
      case '?:':
        return choice(this.condition(node.args[0]), this.expression(node.args[1]), this.expression(node.args[2]))
      case '!_': {
        const condition = this.condition(node.args)
        return () => not(condition())
      }
      case '-_':
        return this.#apply(node, [node.args], (operand, _, scope) => negate(operand, scope))
      case '.?':
      case '[?]':
        throw this.#syntax.mistake(node, 'optional fields are not supported', 'Use has()')
      default:
        return this.#nullTest(node) ?? this.#apply(node, node.args, OPERATIONS[node.op])
    }
  }

  #constant(operand: Operand): Evaluate {
    if (typeof operand === 'string') this.#scope.addLiteral(operand)
    const evaluate = () => operand
    this.#constants.add(evaluate)
    return evaluate
  }

  /** Constant folding: evaluates a node at compile time if all its operands are constants. */
  #folded(node: ASTNode, operands: readonly Evaluate[], evaluate: Evaluate): Evaluate {
    if (!operands.every(operand => this.#constants.has(operand))) return evaluate
    const result = evaluate()
    if (!(result instanceof Unknown)) return this.#constant(result)
    if (result.reason !== null) throw this.#syntax.mistake(node, result.reason)
    return evaluate
  }

  #literal(node: NodeOf<'value'>): Operand {
    const { args: value } = node
    if (typeof value === 'object') return value === null || value instanceof Uint8Array ? value : value.value
    if (typeof value !== 'number') return value
    // Read the number from its token again, because the parser has rounded it to a double.
    const exact = parseDecimal(this.#syntax.tokenOf(node))
    if (exact === undefined) throw this.#syntax.mistake(node, 'the number has too many digits')
    return exact
  }

  #variable(node: NodeOf<'id'>): Evaluate {
    const { args: name } = node
    const { locals } = this.#scope
    const slot = this.#locals.lastIndexOf(name)
    if (slot >= 0) return () => locals[slot] as Operand
    if (name === 'value') this.#scope.valueFields = undefined
    const variable = VARIABLES.get(name)
    if (variable !== undefined) return variable(this.#scope)
    if (name === 'now') return this.#constant(new Instant(BigInt(wallTime()) * NANOS_PER_MS))
    if (TYPE_NAMES.includes(name)) return this.#constant(name)
    const closest = closestName(name.slice(0, 64), [...VARIABLES.keys(), ...this.#locals, 'true', 'false', 'null'])
    const hint = this.#syntax.follows(node, '-')
      ? 'Write a name with a hyphen in brackets: headers["content-type"]'
      : `${closest === null ? '' : `Did you mean ${closest}? `}A field is value.${name}, and a text is "${name}"`
    throw this.#syntax.mistake(node, `unknown name '${name}'`, hint)
  }

  /** Compiles `a` in `a.b`. If `a` is the record's value, marks field `b` as used, so unused fields are not decoded. */
  #owner(node: ASTNode, getKey: Evaluate | undefined): Evaluate {
    const scope = this.#scope
    const fields = scope.valueFields
    const owner = this.expression(node)
    const isValue = node.op === 'id' && node.args === 'value' && !this.#locals.includes('value')
    const key = isValue && getKey !== undefined && this.#constants.has(getKey) ? getKey() : undefined
    if (typeof key === 'string') scope.valueFields = fields?.add(key)
    return owner
  }

  #member(ownerNode: ASTNode, getKey: Evaluate): Evaluate {
    const containerOf = this.#owner(ownerNode, getKey)
    const scope = this.#scope
    let owner: string | undefined
    return () => {
      const container = containerOf()
      if (container instanceof Unknown) return container
      const key = getKey()
      if (key instanceof Unknown) return key
      const member = lookUp(container, key, scope)
      if (member !== undefined) return member
      scope.spend(UNKNOWN_STEPS)
      owner ??= this.#syntax.textOf(ownerNode)
      return missingMember(owner, container, key)
    }
  }

  /** `has(a.b.c)`: whether the path leads to something other than null. */
  #has(node: ASTNode): Evaluate {
    const keys: Evaluate[] = []
    let root = node
    for (; root.op === '.' || root.op === '[]'; root = root.args[0]) {
      keys.unshift(root.op === '.' ? this.#constant(root.args[1]) : this.expression(root.args[1]))
      this.#nodes++
    }
    const rootOf = this.#owner(root, keys[0])
    return () => {
      let result = rootOf()
      for (const getKey of keys) {
        if (result instanceof Unknown) break
        const key = getKey()
        result = key instanceof Unknown ? key : (lookUp(result, key, this.#scope) ?? null)
      }
      return result instanceof Unknown && result !== ABSENT ? result : result !== null && result !== ABSENT
    }
  }

  /** Compiles `a == null` and `a != null`. Testing the whole key or value needs no decoding. */
  #nullTest({ op, args }: NodeOf<keyof typeof OPERATIONS>): Evaluate | undefined {
    const at = args.findIndex(side => side.op === 'value' && side.args === null)
    if (at < 0 || (op !== '==' && op !== '!=')) return undefined
    const tested = args[1 - at]!
    const wanted = op === '=='
    const part = tested.op === 'id' && !this.#locals.includes(tested.args) ? tested.args : undefined
    if (part === 'key' || part === 'value') {
      return () => (this.#scope.record[part] === null) === wanted
    }
    const evaluate = this.expression(tested)
    return () => {
      const result = evaluate()
      return result instanceof Unknown && result !== ABSENT ? result : (result === null || result === ABSENT) === wanted
    }
  }

  /** Compiles an operator or function with one or two operands. Error messages begin with its source text. */
  #apply(node: ASTNode, operandNodes: readonly ASTNode[], operation: Operation): Evaluate {
    const operands = operandNodes.map(operand => this.expression(operand))
    const [leftOf, rightOf = () => null] = operands as [Evaluate, Evaluate?]
    const scope = this.#scope
    const isConstant = operands.every(operand => this.#constants.has(operand))
    const findMistake = isConstant ? undefined : this.#impossibleTexts.createCheck(node, operandNodes)
    const resultIfUnequal = node.op === '!='
    let text: string | undefined
    return this.#folded(node, operands, () => {
      const left = leftOf()
      const right = rightOf()
      if (right instanceof Unknown) return worse(left instanceof Unknown ? left : undefined, right)
      if (left instanceof Unknown) return left
      const result = operation(left, right, scope)
      if (findMistake !== undefined && result === resultIfUnequal) return findMistake(left, right, scope) ?? result
      if (!(result instanceof Unknown) || result.reason === null || isConstant) return result
      scope.spend(UNKNOWN_STEPS)
      text ??= this.#syntax.textOf(node)
      return new Unknown(`${text}: ${result.reason}`)
    })
  }

  #aggregate(node: ASTNode, itemNodes: readonly ASTNode[], make: (items: Operand[]) => Result): Evaluate {
    const before = this.#nodes
    const operands = itemNodes.map(item => this.expression(item))
    const evaluate = this.#folded(node, operands, () => {
      const items: Operand[] = []
      for (const operand of operands) {
        const item = operand()
        if (item instanceof Unknown && item !== ABSENT) return item
        items.push(item instanceof Unknown ? null : item)
      }
      return make(items)
    })
    if (this.#constants.has(evaluate)) this.#nodes = before
    return evaluate
  }

  #call(node: ASTNode, name: string, operands: readonly ASTNode[]): Evaluate {
    if (MACROS.has(name)) return this.#macro(node, name, operands)
    const arity = name === 'has' ? 1 : name === 'matches' ? 2 : FUNCTIONS.get(name)?.arity
    if (arity === undefined) {
      const names = ['has', 'matches', ...MACROS.keys(), ...FUNCTIONS.keys()]
      const closest = closestName(name.slice(0, 64), names)
      const hint = closest === null ? `There are ${names.join(', ')}` : `Did you mean ${closest}?`
      throw this.#syntax.mistake(node, `unknown function '${name}'`, hint)
    }
    if (operands.length !== arity) {
      const count = arity - (node.op === 'rcall' ? 1 : 0)
      throw this.#syntax.mistake(node, `${name}() takes ${['no arguments', 'one argument', 'two arguments'][count]}`)
    }
    if (name === 'has') return this.#has(operands[0]!)
    if (name === 'matches') return this.#apply(node, [operands[0]!], this.#matcher(operands[1]!))
    const { run } = FUNCTIONS.get(name)!
    return this.#apply(node, operands, (first, second, scope) => run(scope, first, second))
  }

  #matcher(node: ASTNode): Operation {
    const evaluate = this.expression(node)
    const source = this.#constants.has(evaluate) ? evaluate() : undefined
    if (typeof source !== 'string') throw this.#syntax.mistake(node, 'the pattern must be a text in quotes')
    const matcher = this.#patterns.matcher(source)
    if (typeof matcher === 'string') throw this.#syntax.mistake(node, matcher, 'Patterns have the syntax of RE2')
    return (operand, _, scope) => matcher(operand, scope)
  }

  #macro(node: ASTNode, name: string, [range, variable, ...bodies]: readonly ASTNode[]): Evaluate {
    if (variable?.op !== 'id' || bodies.length === 0 || bodies.length > (name === 'map' ? 2 : 1)) {
      throw this.#syntax.mistake(node, `wrong arguments of ${name}()`, `An example: list.${name}(item, item > 0)`)
    }
    const rangeOf = this.expression(range!)
    const before = this.#nodes
    const slot = this.#locals.push(variable.args) - 1
    const condition = name === 'map' && bodies.length === 1 ? () => true : this.condition(bodies[0]!)
    const transform = name === 'map' ? this.expression(bodies.at(-1)!) : () => null
    this.#locals.pop()
    const steps = 1 + this.#nodes - before
    const scope = this.#scope
    const macro = MACROS.get(name)!
    const test = (item: Operand) => {
      scope.spend(steps)
      scope.locals[slot] = item
      return condition()
    }
    const text = this.#syntax.textOf(range!)
    return () => {
      const items = rangeOf()
      if (items instanceof Unknown) return items
      scope.spend(Array.isArray(items) ? 2 : UNKNOWN_STEPS)
      if (Array.isArray(items)) return macro(items, test, transform)
      if (items instanceof Map) return macro(items.keys(), test, transform)
      return typeError(`${text} is ${described(items)}, not a list`, items)
    }
  }
}

/**
 * Builds `||` or `&&`. `decisive` is the operand value that settles the result: true for `||`, false for `&&`. As in
 * CEL, that value wins on either side, even if the other operand is Unknown.
 */
function logical(leftOf: Test, rightOf: Test, decisive: boolean): Evaluate {
  return () => {
    const left = leftOf()
    if (left === decisive) return decisive
    const right = rightOf()
    if (right === decisive || !(left instanceof Unknown)) return right
    return right instanceof Unknown ? worse(left, right) : left
  }
}

function choice(condition: Test, whenTrue: Evaluate, whenFalse: Evaluate): Evaluate {
  return () => {
    const result = condition()
    return result instanceof Unknown ? result : result ? whenTrue() : whenFalse()
  }
}

/** Builds a map from a list in which keys and values alternate. */
function buildMap(items: readonly Operand[], scope: Scope): Result {
  const map = new Map<string, Operand>()
  for (let at = 0; at < items.length; at += 2) {
    const key = items[at] as Operand
    scope.spend(5)
    if (typeof key !== 'string' && typeof key !== 'bigint' && typeof key !== 'boolean') {
      return typeError(`${described(key)} cannot be a key`, key)
    }
    map.set(toMapKey(key, scope), items[at + 1] as Operand)
  }
  return map
}
