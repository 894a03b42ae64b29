import { groupBy } from '../../base/lists.js'
import { STANDARD_AUTHORIZER } from '../../config/authorizer.js'
import type { ConfigMap } from '../../config/layers.js'
import { supportsRanges } from '../../kafka-client/admin/access/authorizer-settings.js'
import { findAcls, inWords } from '../../kafka-client/admin/acls.js'
import { groupNames } from '../../kafka-client/admin/groups.js'
import type { Client } from '../../kafka-client/client.js'
import { nullIfFailure } from '../../kafka-client/failure.js'
import { AclResourceType, PatternType, PermissionType } from '../../metadata/acl/acl-codes.js'
import { counted, printable } from '../../runtime/text.js'
import { findAclMistake } from '../../security/acl/mistakes.js'
import { type Finding, firstFew, newWarning } from './finding.js'

/**
 * Reports DENY ACLs that match nothing. Users notice such an ALLOW by themselves, because their clients fail.
 * `options` are those of any broker.
 */
export async function ineffectiveDenyFindings(client: Client, options: ConfigMap): Promise<Finding[]> {
  // Another authorizer may have patterns of its own.
  if (options.get('authorizer.class.name') !== STANDARD_AUTHORIZER) return []
  const denials = (await findAcls(client, { permissionType: PermissionType.DENY }).catch(nullIfFailure)) ?? []
  const hasRanges = await supportsRanges(client, denials)
  const hasOwnPrincipals = !/^$|\.DefaultKafkaPrincipalBuilder$/.test(options.get('principal.builder.class') ?? '')
  const suspects = denials.flatMap(acl => {
    const mistake = findAclMistake(acl, { hasRanges })
    if (mistake === null || (mistake.kind === 'principal-type' && hasOwnPrincipals)) return []
    return { acl, mistake, isOddGroup: mistake.kind === 'name' && acl.resourceType === AclResourceType.GROUP }
  })

  // An odd name is no mistake if a group really has it.
  const groups = suspects.some(one => one.isOddGroup) ? await groupNames(client).catch(nullIfFailure) : null
  const ineffective = suspects.filter(({ isOddGroup, acl: { patternType, resourceName } }) => {
    const matches = (id: string) =>
      patternType === PatternType.PREFIXED ? id.startsWith(resourceName) : id === resourceName
    return !(isOddGroup && groups?.some(matches))
  })

  const byMessage = [...groupBy(ineffective, ({ mistake }) => mistake.message)]
  const shown = firstFew(byMessage)
  const rest = byMessage.length - shown.length
  return shown.map(([message, same], at) => {
    const { principal, resourceType, name } = inWords([same[0]!.acl])[0]!
    const verb = same[0]!.mistake.isCertain ? 'protects nothing' : 'probably protects nothing'
    const more =
      rest > 0 && at === shown.length - 1 ? ` \`ottla acls list --deny\` shows ${counted(rest, 'more mistake')}.` : ''
    return newWarning('ineffective-acl', {
      problem: printable(`A Deny ACL for ${principal} on ${resourceType} ${name} ${verb}: ${message}.`),
      fix: `Create the right ACL with \`ottla acls create --deny\`. Then delete this one.${more}`,
    })
  })
}
