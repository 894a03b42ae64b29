/** AWS's partitions, or separate clouds: the prefix of their regions, their domain and their dual-stack domain. */
const PARTITIONS = [
  ['cn-', 'amazonaws.com.cn', 'api.amazonwebservices.com.cn'],
  ['eusc-', 'amazonaws.eu', 'api.amazonwebservices.eu'],
  ['us-iso-', 'c2s.ic.gov', 'api.aws.ic.gov'],
  ['us-isob-', 'sc2s.sgov.gov', 'api.aws.scloud'],
  ['eu-isoe-', 'cloud.adc-e.uk', 'api.cloud-aws.adc-e.uk'],
  ['us-isof-', 'csp.hci.ic.gov', 'api.aws.hci.ic.gov'],
  ['', 'amazonaws.com', 'api.aws'],
] as const

export interface AwsRegion {
  /** The real region, with which requests are signed. */
  readonly name: string
  /** Whether the text asks for FIPS endpoints, as `fips-us-east-1` and `us-east-1-fips` do. */
  readonly isFips: boolean
  /** Whether the text is `aws-global`, which asks for the host without a region. */
  readonly isGlobal: boolean
  readonly domain: string
  readonly dualStackDomain: string
}

export function parseRegion(text: string): AwsRegion {
  const plain = text.replace(/^fips-|-fips$/, '')
  const isGlobal = plain === 'aws-global'
  const [, domain, dualStackDomain] = PARTITIONS.find(([prefix]) => plain.startsWith(prefix))!
  return { name: isGlobal ? 'us-east-1' : plain, isFips: plain !== text, isGlobal, domain, dualStackDomain }
}
