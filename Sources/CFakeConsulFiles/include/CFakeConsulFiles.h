/* SPDX-License-Identifier: MIT */
/* Files embedded in the binary: the web UI, tables, help texts and scenarios. */
#ifndef FAKE_CONSUL_FILES_H
#define FAKE_CONSUL_FILES_H

struct fake_consul_file {
    const char *name;
    const unsigned char *start;
    const unsigned char *end;
};

/* All files. The last element has no name. */
const struct fake_consul_file *fake_consul_files(void);

#endif
