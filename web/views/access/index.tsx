import { Page, Tabs, useTab } from '../../ui/index.js'
import { Acls } from './acls.js'
import { Quotas } from './quotas.js'
import { Users } from './users.js'

const TABS = [
  { id: 'users', label: 'Users' },
  { id: 'acls', label: 'ACLs' },
  { id: 'quotas', label: 'Quotas' },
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
