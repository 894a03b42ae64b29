/** Matches the names of columns with flags and with the fields of a schema. */
import { listed, shown, suggestion } from '../../base/place.js'
import { FormatError, type ParsedSchema } from '../formats/format.js'

/** Returns the names that equal `name`: the exact one if it exists, or else all that differ only in case. */
export function fittingNames(name: string, names: readonly string[]): string[] {
  const folded = (text: string) => text.normalize().toLowerCase()
  return names.includes(name) ? [name] : names.filter(other => folded(other) === folded(name))
}

/** Finds the column or field that a flag names. Throws FormatError if several fit. */
export function findName(name: string, names: readonly string[]): string | undefined {
  const fitting = fittingNames(name, names)
  if (fitting.length < 2) return fitting[0]
  throw new FormatError(`${shown(name)} may mean ${listed(fitting, ' or ')}; write the name exactly as the input does`)
}

/**
 * Returns the error message for a column or field that the user has named but the input lacks. The message suggests a
 * similar name, or lists the existing names.
 */
export function describeMissing(what: 'column' | 'field', name: string, names: readonly string[]): string {
  const named = names.filter(other => other !== '')
  const hint = similarName(name, named)
  return `there is no ${what} ${shown(name)}${hint || (named.length === 0 ? '' : `, only ${listed(named)}`)}`
}

/** Suggests nothing for a name of one or two letters, because every other short name would count as similar. */
export function similarName(name: string, names: readonly string[]): string {
  return name.length > 2 ? suggestion(name, names) : ''
}

/** Whether the schema has this top-level field, if only in another case that is not among the input's `names`. */
export function hasField(schema: ParsedSchema, name: string, message: string | undefined, names: readonly string[]) {
  const isField = (name: string) => schema.fieldType([name], message) !== undefined
  const isFree = (other: string) => !names.includes(other) && fittingNames(name, [other]).length > 0
  return isField(name) || schema.fieldNames.some(other => isFree(other) && isField(other))
}
