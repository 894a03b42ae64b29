import { type Params, url } from './router.js'

/** Builds the URLs for links between views. */
export const links = {
  topic: (topic: string) => url('/topics', { topic }),
  messages: (topic: string, more: Params = {}) => url('/messages', { topic, ...more }),
  group: (group: string) => url('/groups', { group }),
  subject: (subject: string, more: Params = {}) => url('/schemas', { subject, ...more }),
  configs: (type: string, name: string | number) => url('/configs', { type, name }),
  node: (node: number) => url('/nodes', { node }),
  timeline: (client: string) => url('/timeline', { client }),
}
