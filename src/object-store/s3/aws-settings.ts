import { readFile } from 'node:fs/promises'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { type BucketLocation, expectEndpoint, expectRegion, StoreUrlError } from '../../config/tiering/store-url.js'
import { Proxies } from './proxies.js'
import { S3Error } from './s3-error.js'

export type Variables = Readonly<Record<string, string | undefined>>
/** The user's AWS settings. All are optional, because a login at Amazon MSK has no bucket. */
export type AwsLocation = Partial<BucketLocation>
export type Profile = ReadonlyMap<string, string>

export interface AwsSettings {
  readonly region: string
  /** The URL of an S3-compatible server, or undefined for AWS itself. */
  readonly endpoint: string | undefined
  /** The trusted CA certificates, in PEM format. */
  readonly authorities: string | undefined
  readonly proxies: Proxies
}

/** Resolves each setting from the store's URL, else from environment variables, else from the AWS profile. */
export async function readAwsSettings(location: AwsLocation, variables: Variables): Promise<AwsSettings> {
  const profile = await readProfile(location, variables)
  const setting = (key: string, names: readonly string[], check: (value: string, name: string) => void) => {
    const name = names.find(candidate => variables[candidate])
    const value = name === undefined ? profile.get(key) : variables[name]
    if (value !== undefined) expectSetting(() => check(value, name ?? `${key} of the profile`))
    return value
  }
  const bundle = variables.AWS_CA_BUNDLE || profile.get('ca_bundle')
  return {
    region: location.region ?? setting('region', ['AWS_REGION', 'AWS_DEFAULT_REGION'], expectRegion) ?? 'us-east-1',
    endpoint: location.endpoint ?? setting('endpoint_url', ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL'], expectEndpoint),
    authorities: bundle === undefined ? undefined : await readText(bundle, 'the CA bundle'),
    proxies: new Proxies(variables, location.proxy),
  }
}

export function expectSetting(check: () => void): void {
  try {
    check()
  } catch (error) {
    throw error instanceof StoreUrlError ? new S3Error('refused', error.message) : error
  }
}

export function domainOf(region: string): string {
  return region.startsWith('cn-') ? 'amazonaws.com.cn' : 'amazonaws.com'
}

export function readText(path: string, what: string): Promise<string> {
  return readFile(path, 'utf8').catch(error => {
    throw new S3Error('refused', `cannot read ${what}: ${error.message}`)
  })
}

/** Reads the chosen or default profile from AWS's config and credentials files. The default may be absent. */
export async function readProfile(location: AwsLocation, variables: Variables): Promise<Profile> {
  const chosen = location.profile ?? (variables.AWS_PROFILE || undefined)
  const name = chosen ?? 'default'
  const sectionsOf = async (path: string | undefined, file: string) => {
    try {
      return parseIni(await readFile(path || join(variables.HOME || homedir(), '.aws', file), 'utf8'))
    } catch (error) {
      // Ignore errors at the default path, because a service often has no readable home folder.
      if (!path || (error as NodeJS.ErrnoException).code === 'ENOENT') return null
      throw new S3Error('refused', `cannot read AWS's ${file} file: ${(error as Error).message}`)
    }
  }
  const config = await sectionsOf(variables.AWS_CONFIG_FILE, 'config')
  const credentials = await sectionsOf(variables.AWS_SHARED_CREDENTIALS_FILE, 'credentials')
  const sections = [config?.get(`profile ${name}`) ?? config?.get(name), credentials?.get(name)]
  if (chosen !== undefined && sections.every(section => section === undefined)) {
    throw new S3Error('refused', `the profile ${chosen} is in neither of AWS's files config and credentials`)
  }
  return new Map(sections.flatMap(section => [...(section ?? [])]))
}

/** Parses an AWS file into its sections. Nested settings, which apply to single services, are skipped. */
export function parseIni(text: string): Map<string, Map<string, string>> {
  const sections = new Map<string, Map<string, string>>()
  let section: Map<string, string> | undefined
  let isNested = false
  for (const whole of text.split(/\r?\n/)) {
    const line = whole.replace(/(^|\s)[#;].*/s, '').trim()
    const equals = line.indexOf('=')
    if (line.startsWith('[') && line.endsWith(']')) {
      const name = line.slice(1, -1).trim().replace(/\s+/g, ' ')
      section = sections.get(name) ?? new Map()
      sections.set(name, section)
      isNested = false
    } else if (equals > 0 && !(isNested && /^\s/.test(whole))) {
      const value = line.slice(equals + 1).trim()
      isNested = value === ''
      if (!isNested) section?.set(line.slice(0, equals).trim().toLowerCase(), value)
    }
  }
  return sections
}
