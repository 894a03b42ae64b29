import type { ConsoleRoute } from '../../route.js'
import { deleteAcl, listAcls, saveAcls } from './acls.js'
import { listQuotas, saveQuota } from './quotas.js'
import { deleteUser, listUsers, saveUser } from './users.js'

export function accessRoutes(): ConsoleRoute[] {
  return [
    { method: 'GET', path: '/api/access/users', handle: listUsers },
    { method: 'POST', path: '/api/access/users', handle: saveUser },
    { method: 'POST', path: '/api/access/users/delete', handle: deleteUser },
    { method: 'GET', path: '/api/access/acls', handle: listAcls },
    { method: 'POST', path: '/api/access/acls', handle: saveAcls },
    { method: 'POST', path: '/api/access/acls/delete', handle: deleteAcl },
    { method: 'GET', path: '/api/access/quotas', handle: listQuotas },
    { method: 'POST', path: '/api/access/quotas', handle: saveQuota },
  ]
}
