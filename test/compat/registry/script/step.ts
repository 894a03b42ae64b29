/** A request to a registry. `{id}` and `{guid}` in the path stand for those of the last registered schema. */
export interface Step {
  readonly method: string
  readonly path: string
  /** A string is sent as it is, anything else as JSON. */
  readonly body?: unknown
  readonly headers?: Readonly<Record<string, string>>
}

export interface SchemaBody {
  readonly schema: string
  readonly schemaType?: string
}

export const get = (path: string): Step => ({ method: 'GET', path })
export const remove = (path: string): Step => ({ method: 'DELETE', path })
export const put = (path: string, body: unknown): Step => ({ method: 'PUT', path, body })
export const post = (path: string, body: unknown): Step => ({ method: 'POST', path, body })

/** One GET request for each ending. */
export const getEach = (path: string, endings: readonly string[]) => endings.map(ending => get(path + ending))
export const register = (subject: string, body: unknown, query = '') =>
  post(`/subjects/${subject}/versions${query}`, body)
export const lookUp = (subject: string, body: unknown, query = '') => post(`/subjects/${subject}${query}`, body)
export const setLevel = (subject: string, compatibility: string) => put(`/config/${subject}`, { compatibility })
export const testAgainst = (subject: string, version: number | string, body: unknown, query = '') =>
  post(`/compatibility/subjects/${subject}/versions/${version}${query}`, body)

export const avro = (schema: unknown): SchemaBody => ({ schema: JSON.stringify(schema) })
export const json = (schema: unknown): SchemaBody => ({ schemaType: 'JSON', schema: JSON.stringify(schema) })
export const protobuf = (text: string, syntax = 'proto3'): SchemaBody => ({
  schemaType: 'PROTOBUF',
  schema: `syntax = "${syntax}"; ${text}`,
})

export const record = (name: string, ...fields: readonly object[]) => avro({ type: 'record', name, fields })

/** An Avro record with `count` optional fields. All with the same name are fully compatible. */
export const grown = (name: string, count: number) =>
  record(name, ...Array.from({ length: count }, (_, index) => ({ name: `f${index}`, type: 'int', default: 0 })))

/** The cases of one format. The names become parts of subjects. */
export interface FormatCases {
  /** Valid and invalid schemas. */
  readonly texts: Readonly<Record<string, SchemaBody>>
  /** Each schema of a family is tested against each other one. */
  readonly families: Readonly<Record<string, readonly SchemaBody[]>>
}

export function formatSteps(format: string, { texts, families }: FormatCases): Step[] {
  const parsing = Object.entries(texts).flatMap(([name, body]) => [
    register(`${format}-text-${name}`, body),
    register(`${format}-normalized-${name}`, body, '?normalize=true'),
  ])
  const evolution = Object.entries(families).flatMap(([name, family]) =>
    family.flatMap((old, index) => {
      const subject = `${format}-${name}-${index}`
      const others = family.filter(other => other !== old)
      // The reasons are long, so only the first schema of a family asks for them.
      const query = index === 0 ? '?verbose=true' : ''
      return [register(subject, old), ...others.map(other => testAgainst(subject, 1, other, query))]
    }),
  )
  return [...parsing, ...evolution]
}
