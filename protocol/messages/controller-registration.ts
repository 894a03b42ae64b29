import {
  api,
  array,
  bool,
  int16,
  int32,
  type RequestOf,
  type ResponseOf,
  string,
  struct,
  uint16,
  uuid,
} from '../schema.js'

/** A controller registers with the active controller. */
export const ControllerRegistration = api({
  key: 70,
  name: 'ControllerRegistration',
  versions: '0',
  flexible: '0+',
  listeners: ['controller'],
  request: () => ({
    controllerId: int32,
    incarnationId: uuid,
    zkMigrationReady: bool,
    listeners: array(struct({ name: string, host: string, port: uint16, securityProtocol: int16 })),
    features: array(struct({ name: string, minSupportedVersion: int16, maxSupportedVersion: int16 })),
  }),
  response: () => ({ throttleTimeMs: int32.default(0), errorCode: int16, errorMessage: string.nullable() }),
})

export interface ControllerRegistrationRequest extends RequestOf<typeof ControllerRegistration> {}
export interface ControllerRegistrationResponse extends ResponseOf<typeof ControllerRegistration> {}
