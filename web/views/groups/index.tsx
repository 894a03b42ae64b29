import { Page, useParams } from '../../ui/index.js'
import { GroupList } from './group-list.js'
import { GroupPage } from './group-page.js'
import { NextMessagePage } from './next-message.js'

export function View() {
  const params = useParams()
  const group = params.get('group')
  const topic = params.get('topic') || undefined
  if (group !== null && topic !== undefined && params.has('offset')) {
    const place = { topic, partition: Number(params.get('partition')), offset: Number(params.get('offset')) }
    return <NextMessagePage key={String(params)} group={group} {...place} />
  }
  if (group !== null) return <GroupPage key={group} name={group} />
  return (
    <Page
      title={topic ? `Groups of ${topic}` : 'Groups'}
      description="Consumer groups, the topics that they read, and their consumer lag."
      back={topic ? { label: 'All groups', href: '/groups' } : undefined}
    >
      <GroupList topic={topic} />
    </Page>
  )
}
