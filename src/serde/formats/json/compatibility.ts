/** Compares two JSON schemas by Confluent's rules: does the reader accept all values that the writer allows? */
import { Budget, PairMap, REASONS_MAX } from '../budget.js'
import type { SchemaRoles } from '../format.js'
import { arrayReasons, type Comparer, objectReasons } from './container-rules.js'
import type { SchemaDocument } from './document.js'
import { Patterns } from './patterns.js'
import { describe, type JsonReason, type Reasons, reason } from './reasons.js'
import { type SchemaShape, Shapes } from './shapes.js'
import { withinTimeLimit } from './time-limit.js'
import { stricterValues } from './value-rules.js'

const SUBJECT = 'The comparison of the schemas'

export function jsonIncompatibilities(reader: SchemaDocument, writer: SchemaDocument, roles: SchemaRoles): string[] {
  const budget = new Budget(SUBJECT)
  const compare = () => new Comparison(budget).reasons(new Shapes(reader, budget).root, new Shapes(writer, budget).root)
  const reasons =
    reader.hasPatternProperties || writer.hasPatternProperties ? withinTimeLimit(SUBJECT, compare) : compare()
  return reasons.map(found => budget.text(describe(found, roles)))
}

class Comparison implements Comparer {
  readonly patterns: Patterns
  readonly #budget: Budget
  readonly #results = new PairMap<SchemaShape, { reasons: Reasons; wasUsed: boolean }>()
  /** The pairs found compatible so far, oldest first. */
  readonly #accepted: [SchemaShape, SchemaShape][] = []

  constructor(budget: Budget) {
    this.#budget = budget
    this.patterns = new Patterns(budget)
  }

  /**
   * Lists why the reader schema cannot read the writer schema's data. Results are cached per pair of schemas.
   *
   * A recursive schema leads back to a pair that is still being compared. That pair is assumed to be compatible. If it
   * turns out not to be, the cached successes that may have relied on the assumption are removed.
   */
  reasons(declaredReader: SchemaShape, declaredWriter: SchemaShape): Reasons {
    const reader = declaredReader.resolved()
    const writer = declaredWriter.resolved()
    const known = this.#results.get(reader, writer)
    this.#budget.spend(known ? 1 : 3)
    if (known !== undefined) {
      known.wasUsed = true
      return known.reasons
    }
    const result = { reasons: [] as Reasons, wasUsed: false }
    const acceptedBefore = this.#accepted.length
    this.#results.set(reader, writer, result)
    result.reasons = this.#budget.nested(() => this.#compare(reader, writer))
    this.#budget.spend(result.reasons.length)
    if (result.reasons.length === 0) this.#accepted.push([reader, writer])
    else if (result.wasUsed) for (const pair of this.#accepted.splice(acceptedBefore)) this.#results.delete(...pair)
    return result.reasons
  }

  #reads(reader: SchemaShape, writer: SchemaShape): boolean {
    return this.reasons(reader, writer).length === 0
  }

  #compare(reader: SchemaShape, writer: SchemaShape): Reasons {
    if (reader.kind === 'empty' || writer.kind === 'false') return []
    if (reader.isCombined && writer.isCombined) return this.#combinations(reader, writer)
    if (reader.kind !== writer.kind) return this.#oneMemberSuffices(reader, writer) ? [] : reason('TYPE_CHANGED')
    if (reader.kind === 'not')
      return this.#reads(writer.child('not')!, reader.child('not')!) ? [] : reason('NOT_TYPE_EXTENDED', '/not')
    const reasons: JsonReason[] = []
    if (reader.kind === 'object' || reader.kind === 'array') {
      for (const found of (reader.kind === 'object' ? objectReasons : arrayReasons)(this, reader, writer)) {
        if (reasons.push(...found) >= REASONS_MAX) break
      }
    }
    return reasons.concat(stricterValues(reader, writer)).slice(0, REASONS_MAX)
  }

  /** Compares an allOf, anyOf or oneOf with a plain schema. True if one subschema alone proves compatibility. */
  #oneMemberSuffices(reader: SchemaShape, writer: SchemaShape): boolean {
    if (reader.isCombined && (reader.kind !== 'allOf' || isSingle(reader))) {
      return reader.alternatives().some(member => this.#reads(member, writer))
    }
    if (writer.isCombined && (writer.kind === 'allOf' || isSingle(writer))) {
      return writer.alternatives().some(member => this.#reads(reader, member))
    }
    return false
  }

  #combinations(reader: SchemaShape, writer: SchemaShape): Reasons {
    // With a single member, allOf, anyOf and oneOf mean the same.
    const [readAs, writtenAs] = [isSingle(reader) ? 'allOf' : reader.kind, isSingle(writer) ? 'oneOf' : writer.kind]
    const isComparable =
      reader.kind === 'anyOf' ||
      reader.kind === writer.kind ||
      reader.kind === writtenAs ||
      readAs === writer.kind ||
      (isSingle(reader) && isSingle(writer))
    if (!isComparable) return reason('COMBINED_TYPE_CHANGED')
    const growth = reader.members.size - writer.members.size
    const isPaired =
      growth >= 0
        ? this.#pairsAll(writer, reader, (written, read) => this.#reads(read, written))
        : this.#pairsAll(reader, writer, (read, written) => this.#reads(read, written))
    return [
      ...(growth > 0 && reader.kind === 'allOf' ? reason('PRODUCT_TYPE_EXTENDED') : []),
      ...(growth < 0 && writer.kind !== 'allOf' ? reason('SUM_TYPE_NARROWED') : []),
      ...(isPaired ? [] : reason('COMBINED_TYPE_SUBSCHEMAS_CHANGED')),
    ]
  }

  /** Whether each member of `fewer` can be paired with a distinct member of `more` (bipartite matching). */
  #pairsAll(
    fewer: SchemaShape,
    more: SchemaShape,
    suits: (member: SchemaShape, partner: SchemaShape) => boolean,
  ): boolean {
    this.#budget.spend(more.members.size)
    const free = new Set(more.members.values())
    const holders = new Map<SchemaShape, SchemaShape>()
    const assign = (member: SchemaShape, partner: SchemaShape) => {
      free.delete(partner)
      holders.set(partner, member)
      return true
    }
    const place = (member: SchemaShape, tried: Set<SchemaShape>): boolean => {
      for (const partner of free) if (suits(member, partner)) return assign(member, partner)
      for (const [partner, holder] of holders) {
        if (!suits(member, partner) || tried.has(partner)) continue
        if (this.#budget.nested(() => place(holder, tried.add(partner)))) return assign(member, partner)
      }
      return false
    }
    // Match unchanged members first, so that a typical schema change takes linear time.
    const changed: SchemaShape[] = []
    for (const [text, member] of fewer.members) {
      const twin = more.members.get(text)
      if (twin !== undefined && suits(member, twin)) assign(member, twin)
      else changed.push(member)
    }
    return changed.every(member => place(member, new Set()))
  }
}

function isSingle(combination: SchemaShape): boolean {
  return combination.alternatives().length === 1
}
