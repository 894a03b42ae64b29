import { CreateAcls } from '#protocol/messages/create-acls.js'
import { DeleteAcls } from '#protocol/messages/delete-acls.js'
import { DescribeAcls } from '#protocol/messages/describe-acls.js'
import type { ResponseOutputOf } from '#protocol/schema.js'
import { sortedBy, sum } from '../../base/lists.js'
import {
  AclOperation,
  AclResourceType,
  ANY,
  nameOfCode,
  PatternType,
  PermissionType,
  WILDCARD_PRINCIPAL,
} from '../../metadata/acl/acl-codes.js'
import type { Client } from '../client.js'
import { checked } from '../failure.js'

export interface Pattern {
  readonly resourceType: number
  readonly resourceName: string
  readonly patternType: number
}

export interface Acl extends Pattern {
  readonly principal: string
  readonly host: string
  readonly operation: number
  readonly permissionType: number
}

export async function findAcls(client: Client, wanted: Partial<Acl>): Promise<Acl[]> {
  return aclsOf(checked(await client.toAny(DescribeAcls, toAclFilter(wanted)), 'ACLs'))
}

export function aclsOf({ resources }: ResponseOutputOf<typeof DescribeAcls>): Acl[] {
  return resources.flatMap(({ acls, ...resource }) => acls.map(acl => ({ ...resource, ...acl })))
}

export async function createAcls(client: Client, acls: readonly Acl[]): Promise<void> {
  const creations = acls.map(acl => ({ ...acl, resourcePatternType: acl.patternType }))
  await client.toController('ACLs', CreateAcls, { creations }, ({ results }) => results)
}

/** Deletes these ACLs, with one filter for each, in which a missing field matches all. Resolves with their number. */
export async function deleteAcls(client: Client, acls: readonly Partial<Acl>[]): Promise<number> {
  const response = await client.toController(
    'ACLs',
    DeleteAcls,
    { filters: acls.map(toAclFilter) },
    ({ filterResults }) => filterResults.flatMap(result => [result, ...result.matchingAcls]),
  )
  return sum(response.filterResults.map(({ matchingAcls }) => matchingAcls.length))
}

export function toAclFilter(acl: Partial<Acl>) {
  return {
    resourceTypeFilter: acl.resourceType ?? ANY,
    resourceNameFilter: acl.resourceName ?? null,
    patternTypeFilter: acl.patternType ?? ANY,
    principalFilter: acl.principal ?? null,
    hostFilter: acl.host ?? null,
    operation: acl.operation ?? ANY,
    permissionType: acl.permissionType ?? ANY,
  }
}

/** Identifies an ACL in sets and maps. */
export function aclKey({
  principal,
  host,
  resourceType,
  resourceName,
  patternType,
  permissionType,
  operation,
}: Acl): string {
  return JSON.stringify([principal, resourceType, resourceName, patternType, host, permissionType, operation])
}

export function principalOf(name: string): string {
  return name.includes(':') ? name : `User:${name}`
}

/** Whether an ACL names this principal, or all principals. */
export function appliesTo(acl: Acl, principal: string): boolean {
  return acl.principal === principal || acl.principal === WILDCARD_PRINCIPAL
}

export function wordOf(codes: Readonly<Record<string, number>>, code: number): string {
  return nameOfCode(codes, code)?.toLowerCase().replaceAll('_', '-') ?? String(code)
}

/** Returns the ACLs sorted, and with words instead of codes. */
export function inWords(acls: readonly Acl[]) {
  const named = acls.map(acl => ({
    principal: acl.principal,
    resourceType: wordOf(AclResourceType, acl.resourceType),
    name: acl.resourceName,
    pattern: wordOf(PatternType, acl.patternType),
    permission: wordOf(PermissionType, acl.permissionType),
    operation: wordOf(AclOperation, acl.operation),
    host: acl.host,
  }))
  const keyed = named.map(row => ({ row, key: Object.values(row).join('\0') }))
  return sortedBy(keyed, ({ key }) => key).map(({ row }) => row)
}
