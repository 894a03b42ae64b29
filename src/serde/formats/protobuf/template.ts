/** Generates an example message for people to fill in. It sets the first field of each oneof. */
import { ScalarType } from '@bufbuild/protobuf'
import { FormatError } from '../format.js'
import { formOf } from './forms.js'
import { budget, PAYLOAD_VALUES_MAX } from './limits.js'
import { type MessageField, type MessageType, zeroOf } from './message-types.js'

/** Beyond these limits, a template has only required fields. */
const DETAILED_VALUES_MAX = 1000
const DETAILED_DEPTH_MAX = 12
const DEPTH_MAX = 90

export function messageTemplate(root: MessageType): string {
  const spend = budget(PAYLOAD_VALUES_MAX, 'The template', 'values')
  /** The messages currently being expanded. They are not expanded again, to stop infinite recursion. */
  const open = new Set<MessageType>()
  let count = 0

  const message = (type: MessageType): string | undefined => {
    const form = formOf(type)
    if (form !== undefined) return form.example
    if (open.has(type) || open.size >= DEPTH_MAX) return undefined
    spend(type.cost)
    open.add(type)
    const members: string[] = []
    const oneofs = new Set<string | undefined>()
    let isComplete = true
    for (const field of type.fields) {
      const isDetailed = count < DETAILED_VALUES_MAX && open.size <= DETAILED_DEPTH_MAX
      if (!field.isRequired && (!isDetailed || oneofs.has(field.oneof))) continue
      count++
      const json = fieldExample(field, field.message ? message(type.all.of(field.message)) : scalarExample(field))
      if (json === undefined) {
        isComplete &&= !field.isRequired
        continue
      }
      members.push(`${JSON.stringify(field.jsonName)}:${json}`)
      if (field.oneof !== undefined) oneofs.add(field.oneof)
    }
    open.delete(type)
    return isComplete ? `{${members.join()}}` : undefined
  }

  const example = message(root)
  if (example === undefined) throw new FormatError('The schema has no value that can be written')
  return example
}

function fieldExample({ kind, mapKey }: MessageField, item: string | undefined): string | undefined {
  if (kind === 'single') return item
  if (kind === 'list') return `[${item ?? ''}]`
  return item === undefined ? '{}' : `{"${mapKey === ScalarType.STRING ? 'key' : zeroOf(mapKey!)}":${item}}`
}

function scalarExample({ scalar, enumType: type }: MessageField): string {
  if (type !== undefined) return type.isNull ? 'null' : JSON.stringify(type.numbers.keys().next().value)
  if (scalar === ScalarType.BYTES) return '{"hex":""}'
  if (scalar === ScalarType.FLOAT || scalar === ScalarType.DOUBLE) return '0.0'
  const zero = zeroOf(scalar!)
  return JSON.stringify(typeof zero === 'bigint' ? String(zero) : zero)
}
