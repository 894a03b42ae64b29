import { api, array, bool, int8, int16, int32, type RequestOf, string, struct } from '../schema.js'

/** Replaces the whole dynamic configuration of resources (superseded by IncrementalAlterConfigs). */
export const AlterConfigs = api({
  key: 33,
  name: 'AlterConfigs',
  versions: '0-2',
  flexible: '2+',
  listeners: ['broker', 'controller'],
  request: () => ({
    resources: array(
      struct({
        resourceType: int8,
        resourceName: string,
        configs: array(struct({ name: string, value: string.nullable() })),
      }),
    ),
    validateOnly: bool,
  }),
  response: () => ({
    throttleTimeMs: int32.default(0),
    responses: array(
      struct({ errorCode: int16, errorMessage: string.nullable(), resourceType: int8, resourceName: string }),
    ),
  }),
})

export interface AlterConfigsRequest extends RequestOf<typeof AlterConfigs> {}
