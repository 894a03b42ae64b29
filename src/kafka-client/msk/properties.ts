/** Tells whether a client logs in with Amazon's IAM. The other files of this folder are loaded only if it does. */
import type { ConfigMap } from '../../config/layers.js'

const IAM_MECHANISM = 'AWS_MSK_IAM'
export const IAM_PACKAGE = 'software.amazon.msk.auth.iam'
export const HANDLER_OPTIONS = ['sasl.login.callback.handler.class', 'sasl.client.callback.handler.class']
export const REGION_OPTION = 'sasl.aws.region'

export function usesIam(properties: ConfigMap): boolean {
  const mechanism = properties.get('sasl.mechanism')?.trim()
  const hasHandler = HANDLER_OPTIONS.some(name => properties.get(name)?.includes(IAM_PACKAGE))
  return mechanism === IAM_MECHANISM || (mechanism === 'OAUTHBEARER' && hasHandler)
}

/** Adds the client properties implied by `--msk-iam REGION`. Throws if `given` configures another login. */
export function withIam(given: ConfigMap, region: string): ConfigMap {
  const properties = new Map([['security.protocol', 'SASL_SSL'], ['sasl.mechanism', IAM_MECHANISM], ...given])
  if (region !== 'auto') properties.set(REGION_OPTION, region)
  if (usesIam(properties) && /^\s*SASL_/i.test(properties.get('security.protocol')!)) return properties
  throw new Error('--msk-iam cannot be used with this security.protocol or sasl.mechanism')
}
