/*
 * assets: page.html, page.css and page.js, which the build puts into the program.
 */
#ifndef BROOD_HTTPD_ASSETS_H
#define BROOD_HTTPD_ASSETS_H

#include <stddef.h>

extern const unsigned char asset_html[], asset_css[], asset_js[];
extern const size_t asset_html_len, asset_css_len, asset_js_len;

#endif
