import type { Api, ListenerKind } from '#protocol/schema.js'
import type { Handler } from './handler.js'
import type { RawHandler } from './raw-handler.js'

export type AnyHandler<Services> = Handler<Services> | RawHandler<Services>

type Consumer<H> = H extends AnyHandler<infer Services> ? (services: Services) => void : never

/** All services that the handlers of a table use. */
export type ServicesOf<Table extends readonly unknown[]> =
  Consumer<Table[number]> extends (services: infer Services) => void ? Services : never

/** An API as served on one kind of listener. */
export interface ServedApi<Services> {
  // biome-ignore lint/suspicious/noExplicitAny: any API at all
  readonly api: Api<any, any>
  readonly handler: AnyHandler<Services>
  readonly versionMin: number
  readonly versionMax: number
  readonly flexibleFrom: number
  /** Whether the request has byte fields. They point into the frame, so the frame is copied before decoding. */
  readonly hasByteFields: () => boolean
}

/** One entry of an ApiVersions response. */
export interface AdvertisedApi {
  readonly apiKey: number
  readonly minVersion: number
  readonly maxVersion: number
}

const PRODUCE_KEY = 0

/** The highest version of an API that is served. An unstable version is served only with `unstableVersions`. */
export function versionMaxOf(api: Api, unstableVersions: boolean): number {
  return api.latestVersionUnstable && !unstableVersions ? api.versions.to - 1 : api.versions.to
}

/**
 * Lists the API versions to advertise in ApiVersions, sorted by API key. Produce is advertised from version 0, although
 * that version is not served. Otherwise librdkafka before 2.12 disables compression (KAFKA-18659).
 */
export function advertisedApis<Services>(
  table: readonly AnyHandler<Services>[],
  options: { readonly unstableVersions: boolean },
): readonly AdvertisedApi[] {
  return table
    .map(({ api }) => ({
      apiKey: api.key,
      minVersion: api.key === PRODUCE_KEY ? 0 : api.versions.from,
      maxVersion: versionMaxOf(api, options.unstableVersions),
    }))
    .sort((a, b) => a.apiKey - b.apiKey)
}

/** Indexes handlers by API key. Throws if an API is listed twice, or does not belong on this kind of listener. */
export function servedApis<Services>(
  table: readonly AnyHandler<Services>[],
  kind: ListenerKind,
  unstableVersions: boolean,
): (ServedApi<Services> | undefined)[] {
  const served: (ServedApi<Services> | undefined)[] = []
  for (const handler of table) {
    const { api } = handler
    if (served[api.key] !== undefined) throw new Error(`${api.name} is listed twice among the ${kind} handlers`)
    if (!api.listeners.includes(kind)) throw new Error(`${api.name} is not an API of a ${kind} listener`)
    let hasByteFields: boolean | undefined
    served[api.key] = {
      api,
      handler,
      versionMin: api.versions.from,
      versionMax: versionMaxOf(api, unstableVersions),
      flexibleFrom: api.flexible.from > api.flexible.to ? Infinity : api.flexible.from,
      hasByteFields: () => (hasByteFields ??= hasBytes(api.request.fields)),
    }
  }
  return served
}

function hasBytes(fields: Api['request']['fields']): boolean {
  return Object.values(fields).some(({ spec }) => specHasBytes(spec))
}

function specHasBytes(spec: Api['request']['fields'][string]['spec']): boolean {
  if (spec.kind === 'bytes' || spec.kind === 'records') return true
  if (spec.element !== null && specHasBytes(spec.element)) return true
  return spec.fields !== null && hasBytes(spec.fields)
}
