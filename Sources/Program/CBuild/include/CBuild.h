// The commit that this binary was built from.
#ifndef DST_CBUILD_H
#define DST_CBUILD_H

/// The commit, followed by "-dirty" if the working tree differed from it; "unknown" if the build
/// did not define DST_COMMIT.
const char *dst_commit(void);

#endif
