/** Reads the properties of a Java client that uses Amazon's library aws-msk-iam-auth. */
import type { ConfigMap } from '../../config/layers.js'
import type { AwsLocation } from '../../object-store/s3/aws-settings.js'
import type { IamRole } from '../../object-store/s3/credential-sources.js'
import { parseJaasEntry } from '../../security/sasl/jaas.js'
import { readJaasFile } from '../../security/sasl/jaas-file.js'
import type { SaslPorts } from '../../security/sasl/mechanism.js'
import { suggestion } from '../failure.js'
import { HANDLER_OPTIONS, IAM_PACKAGE, REGION_OPTION } from './properties.js'

export interface IamSettings {
  readonly region: string | undefined
  /** Where the credentials come from. If `role` is set, they are used only to assume that role. */
  readonly source: AwsLocation
  readonly role: IamRole | undefined
  readonly stsRegion: string | undefined
  readonly retriesMax: number
  readonly backOffMsMax: number
}

export const CREDENTIALS_OPTION = 'sasl.aws.credentials'
const JAAS = 'sasl.jaas.config'
const MODULES = [`${IAM_PACKAGE}.IAMLoginModule`, 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule']
const HANDLERS = [`${IAM_PACKAGE}.IAMClientCallbackHandler`, `${IAM_PACKAGE}.IAMOAuthBearerLoginCallbackHandler`]
const KEY_OPTIONS = ['awsRoleAccessKeyId', 'awsRoleSecretAccessKey', 'awsRoleSessionToken']
const ROLE_OPTIONS = ['awsRoleSessionName', 'awsRoleExternalId', ...KEY_OPTIONS]
const OPTIONS = [
  'awsProfileName',
  'awsRoleArn',
  ...ROLE_OPTIONS,
  'awsStsRegion',
  'awsMaxRetries',
  'awsMaxBackOffTimeMs',
]
/** Boolean options of Amazon's library that Ottla accepts only with the value false. */
const SWITCHES = ['awsDebugCreds', 'awsAddDefaultProviders', 'awsShouldUseFips']

/** Parses the IAM settings. Throws for unsupported settings instead of ignoring them. */
export function readIamSettings(properties: ConfigMap, ports: SaslPorts): IamSettings {
  const text = (name: string) => properties.get(name)?.trim() || undefined
  for (const name of HANDLER_OPTIONS) expectClass(name, text(name), HANDLERS)
  const own = [REGION_OPTION, CREDENTIALS_OPTION]
  const unknown = [...properties.keys()].find(name => /^sasl\.(aws\.|login\.class$)/.test(name) && !own.includes(name))
  if (unknown) throw new Error(`${unknown} is not supported with IAM${suggestion(unknown, own)}`)
  const jaas = readJaas(text(JAAS), ports)
  const arn = jaas.get('awsRoleArn')
  const stsRegion = jaas.get('awsStsRegion')
  const number = (name: string, otherwise: string) => {
    const value = jaas.get(name) ?? otherwise
    if (/^\d{1,9}$/.test(value)) return Number(value)
    throw new Error(`${JAAS}: ${name} must be a whole number`)
  }
  return {
    region: checkedRegion(text(REGION_OPTION), `--msk-iam or ${REGION_OPTION}`),
    source: readSource(jaas, text(CREDENTIALS_OPTION)),
    role: arn ? { arn, session: jaas.get('awsRoleSessionName'), externalId: jaas.get('awsRoleExternalId') } : undefined,
    // Map 'aws-global' to us-east-1, which hosts the global STS endpoint.
    stsRegion: stsRegion === 'aws-global' ? 'us-east-1' : checkedRegion(stsRegion, 'awsStsRegion'),
    retriesMax: number('awsMaxRetries', '3'),
    backOffMsMax: number('awsMaxBackOffTimeMs', '5000'),
  }
}

export function checkedRegion(region: string | undefined, source: string): string | undefined {
  if (region === undefined || /^[a-z]+(-[a-z]+)+-\d+(-fips)?$/.test(region)) return region
  throw new Error(`${source} must name a region such as eu-west-1`)
}

function readJaas(text: string | undefined, ports: SaslPorts): ConfigMap {
  const [entry] = text === undefined ? readJaasFile(['KafkaClient'], ports) : [parseJaasEntry(text, JAAS)]
  if (entry === undefined) return new Map()
  expectClass(text === undefined ? 'KafkaClient of the JAAS file' : JAAS, entry.module, MODULES)
  const { options } = entry
  for (const [name, value] of options) {
    if (SWITCHES.includes(name) && value === 'false') continue
    // Show only names that look like options: after a missing quote, a name may be part of a secret.
    const shown = /^aws[A-Za-z]+$/.test(name) ? name : 'an option'
    if (!OPTIONS.includes(name))
      throw new Error(`${JAAS}: ${shown} is not supported; allowed are ${OPTIONS.join(', ')}`)
    if (value === '') throw new Error(`${JAAS}: ${name} is empty`)
    if (ROLE_OPTIONS.includes(name) && !options.has('awsRoleArn')) throw new Error(`${JAAS}: ${name} needs awsRoleArn`)
  }
  if (options.has('awsProfileName') && options.has('awsRoleArn')) {
    throw new Error(`${JAAS}: with awsProfileName, awsRoleArn has no effect. Remove one, or use AWS_PROFILE`)
  }
  return options
}

function readSource(jaas: ConfigMap, credentials: string | undefined): AwsLocation {
  const profile = jaas.get('awsProfileName')
  const hasKey = KEY_OPTIONS.some(name => jaas.has(name))
  if (credentials !== undefined) {
    if (credentials === 'instance' && profile === undefined && !hasKey) return { credentials }
    throw new Error(`${CREDENTIALS_OPTION}: allowed is only instance, and then no profile or key in ${JAAS}`)
  }
  if (!hasKey) return profile === undefined ? {} : { profile }
  const [accessKeyId, secretAccessKey, sessionToken] = KEY_OPTIONS.map(name => jaas.get(name))
  if (accessKeyId && secretAccessKey) return { credentials: { accessKeyId, secretAccessKey, sessionToken } }
  throw new Error(`${JAAS}: a key needs both awsRoleAccessKeyId and awsRoleSecretAccessKey`)
}

/** Throws unless the Java class is allowed. Ignores a package prefix, since some platforms shade the library. */
function expectClass(option: string, given: string | undefined, allowed: readonly string[]): void {
  if (given === undefined || allowed.some(name => `.${given}`.endsWith(`.${name}`))) return
  throw new Error(`${option}: IAM authentication cannot use this Java class; use ${allowed.join(' or ')}`)
}
