default: small
fallback: large
