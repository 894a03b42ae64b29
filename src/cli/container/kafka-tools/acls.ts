/** kafka-acls --list. */
import { groupBy } from '../../../base/lists.js'
import { type Acl, findAcls } from '../../../kafka-client/admin/acls.js'
import type { Client } from '../../../kafka-client/client.js'
import { usage } from '../../../kafka-client/failure.js'
import {
  AclOperation,
  AclResourceType,
  ANY,
  CLUSTER_NAME,
  MATCH,
  nameOfCode,
  PatternType,
  PermissionType,
} from '../../../metadata/acl/acl-codes.js'
import { printable } from '../../../runtime/text.js'
import type { Tool } from './tool.js'

const RESOURCE_OPTIONS = {
  topic: AclResourceType.TOPIC,
  group: AclResourceType.GROUP,
  cluster: AclResourceType.CLUSTER,
  'transactional-id': AclResourceType.TRANSACTIONAL_ID,
} as const
const PATTERN_TYPES = new Map<string, number>(Object.entries({ ...PatternType, ANY, MATCH }))

export const kafkaAcls: Tool = {
  options: {
    'bootstrap-controller': 'value',
    list: 'flag',
    principal: 'value',
    topic: 'value',
    group: 'value',
    cluster: 'flag',
    'transactional-id': 'value',
    'resource-pattern-type': 'value',
  },
  supported: '--list',
  instead: 'ottla acls',
  taskOf: args => {
    args.expectOperands()
    args.action('list')
    const patternType = PATTERN_TYPES.get(args.one('resource-pattern-type')?.toUpperCase() ?? 'LITERAL')
    if (patternType === undefined) throw usage('--resource-pattern-type expects literal, prefixed, any or match')
    const filters = Object.entries(RESOURCE_OPTIONS).flatMap(([option, resourceType]) =>
      args.all(option).map(name => ({ resourceType, resourceName: name || CLUSTER_NAME, patternType })),
    )
    const run = async (client: Client): Promise<string[]> => {
      const found = await Promise.all((filters.length === 0 ? [{}] : filters).map(one => findAcls(client, one)))
      if (!args.has('principal')) return aclLines(found.flat())
      return args
        .all('principal')
        .flatMap(name => [
          printable(`ACLs for principal \`${name}\``),
          ...aclLines(found.flat().filter(({ principal }) => principal === name)),
        ])
    }
    return { run }
  },
}

function aclLines(acls: readonly Acl[]): string[] {
  const patternOf = ({ resourceType, resourceName, patternType }: Acl): string =>
    `resourceType=${nameOfCode(AclResourceType, resourceType)}, name=${resourceName}, ` +
    `patternType=${nameOfCode(PatternType, patternType)}`
  const entryOf = ({ principal, host, operation, permissionType }: Acl): string =>
    `principal=${principal}, host=${host}, operation=${nameOfCode(AclOperation, operation)}, ` +
    `permissionType=${nameOfCode(PermissionType, permissionType)}`
  return [...groupBy(acls, patternOf)].flatMap(([pattern, some]) => [
    printable(`Current ACLs for resource \`ResourcePattern(${pattern})\`:`),
    ...new Set(some.map(acl => `\t(${printable(entryOf(acl))})`)),
    '',
  ])
}
