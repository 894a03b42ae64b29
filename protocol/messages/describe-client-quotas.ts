import { api, array, bool, float64, int8, int16, int32, type RequestOf, string, struct } from '../schema.js'

/** Describes client quotas. */
export const DescribeClientQuotas = api({
  key: 48,
  name: 'DescribeClientQuotas',
  versions: '0-1',
  flexible: '1+',
  listeners: ['broker'],
  request: () => ({
    components: array(struct({ entityType: string, matchType: int8, match: string.nullable() })),
    strict: bool,
  }),
  response: () => ({
    throttleTimeMs: int32.default(0),
    errorCode: int16,
    errorMessage: string.nullable(),
    entries: array(
      struct({
        entity: array(struct({ entityType: string, entityName: string.nullable() })),
        values: array(struct({ key: string, value: float64 })),
      }),
    ).nullable(),
  }),
})

export interface DescribeClientQuotasRequest extends RequestOf<typeof DescribeClientQuotas> {}
