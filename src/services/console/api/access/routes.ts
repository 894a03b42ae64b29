import { type ConsoleRoute, route } from '../../route.js'
import { deleteAcl, listAcls, saveAcls } from './acls.js'
import { listQuotas, saveQuota } from './quotas.js'
import { deleteUser, listUsers, saveUser } from './users.js'

export const accessRoutes: readonly ConsoleRoute[] = [
  route('GET', '/api/access/users', listUsers),
  route('POST', '/api/access/users', saveUser),
  route('POST', '/api/access/users/delete', deleteUser),
  route('GET', '/api/access/acls', listAcls),
  route('POST', '/api/access/acls', saveAcls),
  route('POST', '/api/access/acls/delete', deleteAcl),
  route('GET', '/api/access/quotas', listQuotas),
  route('POST', '/api/access/quotas', saveQuota),
]
