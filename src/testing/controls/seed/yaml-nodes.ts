/**
 * Parses YAML with little memory. The library keeps the tokens of a whole document until it composes its nodes, and
 * they take several times as much memory as those. So we compose the items of long lists as soon as they are complete.
 */
import {
  Composer,
  type CST,
  type Document,
  isMap,
  isSeq,
  Lexer,
  type ParsedNode,
  Parser,
  parseDocument,
  type YAMLSeq,
} from 'yaml'
import { entryOf } from '../../../base/lists.js'

// `uniqueKeys` is off, because that check takes quadratic time. `YamlValues` finds repeated names instead.
export const YAML_OPTIONS = {
  schema: 'core',
  resolveKnownTags: false,
  merge: false,
  uniqueKeys: false,
  prettyErrors: false,
}
const RUN_ITEMS = 32
/** The parser may still change the last items of a list, for example to give a comment to the one before. */
const OPEN_ITEMS = 2

/** The first items of long lists, by the offset of each list. */
type Heads = Map<number, ParsedNode[]>

export function parseNodes(text: string): Document.Parsed {
  // The library decides which problem comes first, and what a directive means for the rest of the document.
  return (/^%/m.test(text) ? undefined : parseInRuns(text)) ?? parseDocument(text, YAML_OPTIONS)
}

/** Returns undefined if the text has any problem. */
function parseInRuns(text: string): Document.Parsed | undefined {
  const parser = new Parser()
  const tokens: CST.Token[] = []
  const heads: Heads = new Map()
  for (const lexeme of new Lexer().lex(text)) {
    for (const token of parser.next(lexeme)) tokens.push(token)
    const list = parser.stack.at(-1)
    if (list?.type !== 'block-seq' || list.items.length < RUN_ITEMS + OPEN_ITEMS) continue
    const value = { ...list, items: list.items.splice(0, RUN_ITEMS) }
    const run = compose([{ type: 'document', offset: list.offset, start: [], value }], text)
    if (run === undefined) return undefined
    entryOf(heads, list.offset, () => []).push(...(run.contents as YAMLSeq.Parsed).items)
  }
  const document = compose([...tokens, ...parser.end()], text)
  if (document !== undefined && heads.size > 0) restoreHeads(document.contents, heads)
  return document
}

function compose(tokens: readonly CST.Token[], text: string): Document.Parsed | undefined {
  const [document, other] = new Composer(YAML_OPTIONS).compose(tokens, true, text.length)
  return other === undefined && document!.errors.length + document!.warnings.length === 0 ? document : undefined
}

function restoreHeads(node: ParsedNode | null, heads: Heads): void {
  if (isMap(node)) for (const { value } of node.items) restoreHeads(value, heads)
  if (!isSeq(node)) return
  node.items = heads.get(node.range[0])?.concat(node.items) ?? node.items
  for (const item of node.items) restoreHeads(item, heads)
}
