/** The fix if two services share a cluster. Its leader and the owners of its keys may be processes of either. */
export const SECOND_SERVICE_FIX = "give a second service its own cluster with --lock-name";
