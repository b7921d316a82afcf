//! Released forms of messages, and their conversions to the forms that handlers take.
