/** Describes which texts a schema allows in a field, so that filters can report a text that the field never has. */

/** A step to the variable of a macro: an item of a list, or a key of a map. */
export const EACH = Symbol('each')
/** A step to a member or item whose name or index is computed. */
export const COMPUTED = Symbol('computed')
/** One step of a path. A string is the name of a field, the key of a map or the index of a list. */
export type PathStep = string | typeof EACH | typeof COMPUTED

/** All texts of one form, such as dates. */
export interface TextForm {
  readonly pattern: RegExp
  readonly description: string
}

/** The symbols and forms that a field can have. The list is empty if the schema has no such field. */
export type AllowedTexts = readonly (string | TextForm)[]

export const ANY_TEXT: TextForm = { pattern: /^/, description: 'any text' }
export const DATE_TEXT: TextForm = { pattern: /^[+-]?\d{4,}-\d\d-\d\d$/, description: 'a date such as "2025-01-31"' }
export const TIME_TEXT: TextForm = {
  pattern: /^\d\d:\d\d:\d\d(\.\d+)?$/,
  description: 'a time of day such as "09:30:00"',
}

/** Converts the name of a field in a .proto file to its name in JSON: `customer_id` becomes `customerId`. */
export function toCamelCase(name: string): string {
  return name.replace(/_+(.?)/g, (_, letter: string) => letter.toUpperCase())
}
