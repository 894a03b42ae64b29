import { api, bool, bytes, int8, int16, int32, type RequestOf, uuid } from '../schema.js'

/** Carries client metrics (KIP-714). */
export const PushTelemetry = api({
  key: 72,
  name: 'PushTelemetry',
  versions: '0',
  flexible: '0+',
  listeners: ['broker'],
  request: () => ({
    clientInstanceId: uuid,
    subscriptionId: int32,
    terminating: bool,
    compressionType: int8,
    metrics: bytes,
  }),
  response: () => ({ throttleTimeMs: int32.default(0), errorCode: int16 }),
})

export interface PushTelemetryRequest extends RequestOf<typeof PushTelemetry> {}
