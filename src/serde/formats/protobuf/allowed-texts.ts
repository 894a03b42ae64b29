import { type AllowedTexts, ANY_TEXT, DATE_TEXT, EACH, type PathStep, TIME_TEXT } from '../allowed-texts.js'
import { formOf } from './forms.js'
import type { MessageType } from './message-types.js'

const TEXT_FORMS = new Map([
  ['google.type.Date', DATE_TEXT],
  ['google.type.TimeOfDay', TIME_TEXT],
])

/**
 * Collects the texts of all messages of a file, because a topic may have records of each. A message that is a part of
 * another one is rarely a record, so its string field does not hide the enum of the same name in the outer message.
 */
export function protobufAllowedTexts(messages: readonly MessageType[], path: readonly PathStep[]): AllowedTexts {
  const parts = new Set(messages.flatMap(({ fields }) => fields.map(({ message }) => message?.typeName)))
  const allowed = new Set<AllowedTexts[number]>()
  for (const message of messages) {
    const isPart = message !== messages[0] && parts.has(message.name)
    for (const text of textsAt(message, path)) if (text !== ANY_TEXT || !isPart) allowed.add(text)
  }
  return [...allowed]
}

function textsAt(message: MessageType, [name, ...rest]: readonly PathStep[]): AllowedTexts {
  if (name === undefined) return [TEXT_FORMS.get(message.name) ?? ANY_TEXT]
  if (typeof name !== 'string' || formOf(message) !== undefined) return [ANY_TEXT]
  const field = message.byName.get(name)
  if (field === undefined) return []
  if (field.kind !== 'single') {
    const step = rest.shift()
    if (step === undefined || (step === EACH && field.kind === 'map')) return [ANY_TEXT]
  }
  if (field.message !== undefined) return textsAt(message.all.of(field.message), rest)
  // The names of an enum are stored from last to first.
  return rest.length > 0 ? [] : [...(field.enumType?.names.values() ?? [ANY_TEXT])].reverse()
}
