import type { Place } from '../../../base/place.js'
import { type InputTopic, parseConfig } from './topic-input.js'

/** A group id with its validated group configs. */
export type InputGroup = Pick<InputTopic, 'name' | 'config' | 'place'>

const GROUP_BYTES_MAX = 0x7fff

export function parseGroupId(given: unknown, place: Place): string {
  const groupId = place.text(given)
  if (Buffer.byteLength(groupId) > GROUP_BYTES_MAX) throw place.error(`longer than ${GROUP_BYTES_MAX} bytes`)
  return groupId
}

/** Validates the section `groups` of a seed, and converts it to a list. */
export function parseGroups(given: unknown, place: Place): InputGroup[] {
  const entries = place.entries(given, "{ workers: { config: { 'share.auto.offset.reset': 'earliest' } } }")
  return entries.map(([name, definition]) => {
    const own = place.at(name)
    const { config } = own.fields(definition ?? {}, ['config'])
    return { name: parseGroupId(name, own), config: parseConfig('group', config ?? {}, own.at('config')), place: own }
  })
}
