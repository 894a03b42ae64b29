/** Finds the places at which a filter compares a field of the key or value with texts in quotes. */
import type { ASTNode } from '@marcbachmann/cel-js'
import { COMPUTED, EACH, type PathStep } from '../formats/allowed-texts.js'
import type { Part } from '../types.js'
import { MACROS } from './macros.js'

export interface SchemaField {
  readonly part: Part
  readonly path: readonly PathStep[]
}

export interface TextComparison {
  /** The field that is compared, or the name of the function whose result is compared. */
  readonly subject: SchemaField | string
  /** The index of the operand that has the subject. The other operand has the texts. */
  readonly side: 0 | 1
  readonly texts: readonly string[]
}

/** What is known about the result of an expression before it is evaluated. */
interface Origin {
  readonly subject?: TextComparison['subject']
  /** The result is one of these literals. */
  readonly texts?: readonly string[]
  /** The result is a list that the filter builds from such items. */
  readonly items?: Origin
}

type Variables = ReadonlyMap<string, Origin>

/** Returns the comparisons by their nodes, which have the operator `==`, `!=` or `in`. */
export function findTextComparisons(root: ASTNode): Map<ASTNode, TextComparison> {
  const finder = new ComparisonFinder()
  finder.visit(root, new Map((['key', 'value'] as const).map(part => [part, { subject: { part, path: [] } }])))
  return finder.found
}

class ComparisonFinder {
  readonly found = new Map<ASTNode, TextComparison>()

  visit(node: ASTNode, variables: Variables): Origin {
    const visit = (child: ASTNode) => this.visit(child, variables)
    switch (node.op) {
      case 'value':
        return typeof node.args === 'string' ? { texts: [node.args] } : {}
      case 'id':
        return variables.get(node.args) ?? {}
      case '.':
      case '.?':
        return follow(visit(node.args[0]), node.args[1])
      case '[]': {
        const [owner, key] = node.args
        visit(key)
        return follow(visit(owner), key.op === 'value' ? String(key.args) : COMPUTED)
      }
      case 'call':
        return this.#call(node.args[0], node.args[1], variables)
      case 'rcall':
        return this.#call(node.args[0], [node.args[1], ...node.args[2]], variables)
      case 'list':
        return { items: { texts: [...new Set(node.args.flatMap(item => visit(item).texts ?? []))] } }
      case '==':
      case '!=':
        return this.#compare(node, visit(node.args[0]), visit(node.args[1]))
      case 'in':
        return this.#compare(node, visit(node.args[0]), follow(visit(node.args[1]), EACH))
      default:
        for (const child of [node.args].flat(2)) visit(child)
        return {}
    }
  }

  #call(name: string, operands: readonly ASTNode[], variables: Variables): Origin {
    const [range, variable, ...bodies] = operands
    if (!MACROS.has(name) || variable?.op !== 'id') {
      for (const operand of operands) this.visit(operand, variables)
      return { subject: name }
    }
    const items = follow(this.visit(range!, variables), EACH)
    const inner = new Map(variables).set(variable.args, items)
    const result = bodies.map(body => this.visit(body, inner)).at(-1) ?? {}
    if (name === 'map') return { items: result }
    // A condition may remove the texts that do not fit a field, so only the subject of the items is passed on.
    return name === 'filter' && items.subject !== undefined ? { items } : {}
  }

  #compare(node: ASTNode, left: Origin, right: Origin): Origin {
    if (left.items || right.items) return this.#compare(node, follow(left, EACH), follow(right, EACH))
    const subject = left.subject ?? right.subject
    const texts = left.texts ?? right.texts
    if (subject !== undefined && texts?.length) this.found.set(node, { subject, side: left.texts ? 1 : 0, texts })
    return {}
  }
}

/** Returns the origin of a member or item. */
function follow({ subject, items }: Origin, step: PathStep): Origin {
  if (typeof subject === 'object') return { subject: { ...subject, path: [...subject.path, step] } }
  return items === undefined || (items.texts && step !== EACH) ? {} : items
}
