/** The value of a broker config. Numbers, booleans and lists are converted to the text of server.properties. */
export type OptionValue = string | number | boolean | readonly (string | number | boolean)[]

/** Options of server.properties by name, for example `{ 'num.partitions': 3 }`. */
export type BrokerOptions = Readonly<Record<string, OptionValue>>

/** Converts options to the text of server.properties. Throws TypeError for values of other types. */
export function optionTexts(options: BrokerOptions = {}): readonly (readonly [string, string])[] {
  return Object.entries(options).map(([name, value]) => {
    const values: readonly unknown[] = Array.isArray(value) ? value : [value]
    const wrong = values.find(one => !isText(one))
    if (values.some(one => !isText(one))) {
      throw new TypeError(
        `options: ${name} is ${String(wrong)}; allowed are strings, numbers, booleans and lists of them`,
      )
    }
    return [name, values.join(',')] as const
  })
}

function isText(value: unknown): boolean {
  return typeof value === 'string' || typeof value === 'boolean' || Number.isFinite(value)
}

/** `process.roles` of a node. */
export type Roles = 'broker' | 'controller' | 'broker,controller'
