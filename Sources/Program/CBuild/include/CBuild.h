// What this program was built from.
#ifndef DST_CBUILD_H
#define DST_CBUILD_H

/// The commit, with "-dirty" behind it where files differed from it; "unknown" where whoever built
/// did not say (DST_COMMIT).
const char *dst_commit(void);

#endif
