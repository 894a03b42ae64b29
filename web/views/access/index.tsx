import { Page, Tabs, useTab } from '../../ui/index.js'
import { Acls } from './acls.js'
import { Quotas } from './quotas.js'
import { Users } from './users.js'

/** The links drop all other parameters, such as the principal whose ACLs are shown. */
const TABS = [
  { id: 'users', label: 'Users', href: '/access' },
  { id: 'acls', label: 'ACLs', href: '/access?tab=acls' },
  { id: 'quotas', label: 'Quotas', href: '/access?tab=quotas' },
] as const

export function View() {
  const tab = useTab(TABS)
  return (
    <Page title="Access" description="SCRAM credentials, ACLs and client quotas.">
      <Tabs label="Access" tabs={TABS} current={tab} />
      {tab === 'users' && <Users />}
      {tab === 'acls' && <Acls />}
      {tab === 'quotas' && <Quotas />}
    </Page>
  )
}
