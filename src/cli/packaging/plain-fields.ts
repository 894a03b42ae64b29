/**
 * A step of the build that turns the `#private` members of classes into properties, and field declarations into
 * assignments. V8 looks up a private name in a scope at each access, and learns nothing about the type of a field that
 * starts as `undefined`. That costs a tenth of the CPU time of small requests.
 *
 * The properties are enumerable, so use this only for classes that hold no secrets and that users never get.
 */

interface SyntaxNode {
  readonly type?: string
  readonly start: number
  readonly end: number
  readonly name?: string
  readonly value?: unknown
  readonly left?: SyntaxNode
}

type Edit = readonly [start: number, end: number, text: string]

/** Renames `#name` to `$name`, and removes the fields that have no initial value. `tree` is the ESTree of `code`. */
export function withoutPrivateNames(code: string, tree: object): string {
  const edits: Edit[] = []
  collectEdits(tree as SyntaxNode, edits)
  let result = ''
  let at = 0
  for (const [start, end, text] of edits.sort(([left], [right]) => left - right)) {
    result += code.slice(at, start) + text
    at = end
  }
  return result + code.slice(at)
}

function collectEdits(node: SyntaxNode, edits: Edit[], isTested = false): void {
  const { type, start, end, name } = node
  if (type === 'PrivateIdentifier') edits.push([start, end, isTested ? `'$${name}'` : `$${name}`])
  else if (type === 'PropertyDefinition' && node.value === null) edits.push([start, end, ''])
  else {
    for (const child of Object.values(node)) {
      // In `#name in object`, the name is an operand.
      if (typeof child === 'object' && child !== null) collectEdits(child, edits, child === node.left)
    }
  }
}
