import { ApiError, ErrorCode } from '#protocol/errors.js'
import { DescribeClientQuotas, type DescribeClientQuotasRequest } from '#protocol/messages/describe-client-quotas.js'
import { inEntityOrder, inKeyOrder, QUOTA_ENTITY_TYPES } from '../controller/configs/alter-client-quotas.js'
import type { ClientQuotaEntry, MetadataImage } from '../metadata/image.js'
import { handler } from '../request/handler.js'

type Components = DescribeClientQuotasRequest['components']

/** The match types by code. EXACT matches one name, DEFAULT the default entity, and SPECIFIED any entity. */
const MATCH_TYPES = ['EXACT', 'DEFAULT', 'SPECIFIED'] as const

/**
 * DescribeClientQuotas 0-1.
 * Behaviour: lists the entities that match all components of the filter. With `strict`, an entity must have no
 *            components beyond those in the filter.
 * Needs:     DESCRIBE_CONFIGS on the cluster.
 * Versions:  1 flexible.
 */
export const describeClientQuotas = handler(
  DescribeClientQuotas,
  ({ metadata }: { readonly metadata: { readonly image: MetadataImage } }, request, _context, permissions) => {
    try {
      permissions.require('DESCRIBE_CONFIGS', 'CLUSTER')
      checkFilter(request.components)
    } catch (error) {
      if (!(error instanceof ApiError)) throw error
      const isDenied = error.code === ErrorCode.CLUSTER_AUTHORIZATION_FAILED
      return { errorCode: error.code, errorMessage: isDenied ? null : error.message, entries: null }
    }
    const found = [...metadata.image.clientQuotas.all()].filter(entry => matches(entry, request))
    const entries = inEntityOrder(found).map(({ entity, quotas }) => ({
      entity,
      values: inKeyOrder([...quotas.keys()]).map(key => ({ key, value: quotas.get(key)! })),
    }))
    return { errorCode: ErrorCode.NONE, errorMessage: '', entries }
  },
)

function matches({ entity }: ClientQuotaEntry, { components, strict }: DescribeClientQuotasRequest): boolean {
  if (strict && entity.length !== components.length) return false
  return components.every(({ entityType, matchType, match }) => {
    const part = entity.find(each => each.entityType === entityType)
    return part !== undefined && (MATCH_TYPES[matchType] === 'SPECIFIED' || part.entityName === match)
  })
}

function checkFilter(components: Components): void {
  const types = new Set<string>()
  for (const { entityType, matchType, match } of components) {
    if (entityType === '') refuse('Invalid empty entity type.')
    if (types.has(entityType)) refuse(`Entity type ${entityType} cannot appear more than once in the filter.`)
    if (!QUOTA_ENTITY_TYPES.includes(entityType)) {
      throw new ApiError(ErrorCode.UNSUPPORTED_VERSION, `Unsupported entity type ${entityType}`)
    }
    types.add(entityType)
    const kind = MATCH_TYPES[matchType] ?? refuse(`Unknown match type ${matchType}`)
    if ((kind === 'EXACT') === (match !== null)) continue
    const mistake = match === null ? 'set match string to null' : 'also specified a match string'
    refuse(`Request specified MATCH_TYPE_${kind}, but ${mistake}.`)
  }
  if (types.has('ip') && types.size > 1) {
    refuse(
      'Invalid entity filter component combination. IP filter component should not be used with user or clientId filter component.',
    )
  }
}

function refuse(message: string): never {
  throw new ApiError(ErrorCode.INVALID_REQUEST, message)
}
