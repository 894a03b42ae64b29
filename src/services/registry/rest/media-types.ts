import { errors } from '../operations/errors.js'

export const REGISTRY_JSON = 'application/vnd.schemaregistry.v1+json'
/** The media types of responses, in the order of preference. The body is the same for all of them. */
const RESPONSE_TYPES = [REGISTRY_JSON, 'application/vnd.schemaregistry+json', 'application/json']
const REQUEST_TYPES = [...RESPONSE_TYPES, 'application/octet-stream']

function withoutParameters(header: string): string {
  return header.split(';', 1)[0]!.trim().toLowerCase()
}

export function checkContentType(header: string | undefined): void {
  if (header && !REQUEST_TYPES.includes(withoutParameters(header))) throw errors.unsupportedMediaType()
}

/** Picks the media type with the highest `q` in an Accept header. On a tie, an exact type beats a wildcard. */
export function chooseResponseType(accept: string | undefined): string {
  if (!accept) return REGISTRY_JSON
  const qualities = new Map(
    accept.split(',').map(range => [withoutParameters(range), Number(/;\s*q=([\d.]+)/i.exec(range)?.[1] ?? 1)]),
  )
  const ofWildcard = qualities.get('application/*') ?? qualities.get('*/*') ?? qualities.get('*') ?? 0
  const qualityOf = (type: string): number => qualities.get(type) ?? ofWildcard
  const [best] = RESPONSE_TYPES.filter(type => qualityOf(type) > 0).sort(
    (a, b) => qualityOf(b) - qualityOf(a) || Number(qualities.has(b)) - Number(qualities.has(a)),
  )
  if (best === undefined) throw errors.notAcceptable()
  return best
}
