/** Recognizes the JSON in which other Kafka tools print records. */
import { FormatError } from '../formats/format.js'

/** The fields of an object, each as JSON text. */
type Members = ReadonlyMap<string, string>

const RPK_FIELDS = /^topic,(key,)?(value,)?(value_size,)?(headers,)?timestamp,partition,offset$/
const REST_PROXY_FIELDS = 'topic,key,value,partition,offset'
const BASE64 = /^"[A-Za-z0-9+/]+={0,2}"$/
const NODE_BUFFER = /^\{\s*"type"\s*:\s*"Buffer"\s*,\s*"data"\s*:/
const LIST_OF_OBJECTS = /^\[\s*\{/

/**
 * Whether `rpk topic consume` printed this record. Its fields have the same names as ours, so their order decides.
 * In any other record, a missing value is a mistake, and must not become a tombstone.
 */
export function isOfRpk(members: Members): boolean {
  // Most other records already differ in their second field.
  const [, second] = members.keys()
  return second !== 'partition' && members.has('offset') && RPK_FIELDS.test([...members.keys()].join())
}

/** Converts the fields of rpk to ours. rpk omits the value of a tombstone, and prints -1 for a missing timestamp. */
export function fromRpk(given: Members): Members {
  if (given.has('value_size')) throw new FormatError('rpk left out the value; print the records without --meta-only')
  const members = new Map(given)
  if (!members.has('value')) members.set('value', 'null')
  if (members.get('timestamp') === '-1') members.delete('timestamp')
  return members
}

/** Returns a note if an object that is read as a whole record may not mean what the import takes it for. */
export function doubtAboutRecord(members: Members): string | undefined {
  const value = members.get('value')
  if (value === undefined) {
    if (!isOfRpk(members)) return undefined
    return 'records of rpk without a value are written as tombstones. Old versions of rpk omit empty values too'
  }
  const remedy = 'For bytes, use the fields keyBase64 and valueBase64'
  if (NODE_BUFFER.test(value) || NODE_BUFFER.test(members.get('key') ?? '')) {
    return `a key or value is the JSON of a Node.js Buffer, and is written as that JSON. ${remedy}`
  }
  const isOfProxy = members.size === 5 && [...members.keys()].join() === REST_PROXY_FIELDS
  if (!isOfProxy || value.length % 4 !== 2 || !BASE64.test(value)) return undefined
  return `values look like the Base64 of a REST proxy, but are written as text. ${remedy}`
}

/** Returns a note if an object that is written as a value seems to be another tool's form of whole records. */
export function doubtAboutValue(members: Members): string | undefined {
  const has = (pattern: RegExp) => [...members.keys()].some(name => pattern.test(name))
  const hasPlace = has(/^partition(_?id)?$/i) && (has(/^offset$/i) || has(/^topic$/i))
  if (hasPlace && has(/^(value(_size)?|payload|message|content)$/i)) {
    return (
      'the input seems to be records from another tool, but each is written whole as a value. To import the ' +
      'records, reduce them to the fields key, value, headers, partition and timestamp, and add --format records'
    )
  }
  const list = ['records', 'messages'].find(name => LIST_OF_OBJECTS.test(members.get(name) ?? ''))
  if (list === undefined || members.size > (members.has('topic') ? 2 : 1)) return undefined
  if (!/"value"\s*:/.test(members.get(list)!)) return undefined
  return `the object with the list ${list} is written as one value. For its items, pass the list with --format records`
}
