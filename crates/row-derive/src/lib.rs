//! `#[derive(FromRow)]`, with one call of `model::rows` for each field.
//!
//! The driver has a derive with the same attributes. After an error, it puts all earlier columns back into the row, so its code grows with
//! the square of the fields. A struct with 40 fields got 600 KB of machine code.

use proc_macro2::TokenStream;
use quote::quote;
use syn::ext::IdentExt;
use syn::{Data, DeriveInput, Error, Field, LitStr, Path, parse_macro_input};

/// Reads each field from the column of its name. `#[mysql(…)]` on a field takes `rename = "column"`, and either `json` or
/// `deserialize_with = "function"`. With `skip`, the field has no column, and gets its default.
#[proc_macro_derive(FromRow, attributes(mysql))]
pub fn from_row(input: proc_macro::TokenStream) -> proc_macro::TokenStream {
    let input = parse_macro_input!(input as DeriveInput);
    implement(&input).unwrap_or_else(Error::into_compile_error).into()
}

fn implement(input: &DeriveInput) -> syn::Result<TokenStream> {
    let name = &input.ident;
    let Data::Struct(data) = &input.data else {
        return Err(Error::new_spanned(name, "FromRow needs a struct"));
    };
    let fields = data.fields.iter().map(read_field).collect::<syn::Result<Vec<_>>>()?;

    Ok(quote! {
        impl ::model::rows::FromRow for #name {
            fn from_row_opt(mut row: ::model::rows::Row) -> ::std::result::Result<Self, ::model::rows::FromRowError> {
                let read = |row: &mut ::model::rows::Row| ::std::option::Option::Some(Self { #(#fields,)* });
                read(&mut row).ok_or(::model::rows::FromRowError(row))
            }
        }
    })
}

enum Reader {
    Plain,
    Json,
    Skipped,
    Function(Path),
}

fn read_field(field: &Field) -> syn::Result<TokenStream> {
    let Some(name) = &field.ident else {
        return Err(Error::new_spanned(field, "FromRow needs a name for each field"));
    };

    let mut column = name.unraw().to_string();
    let mut reader = Reader::Plain;
    for attribute in field.attrs.iter().filter(|attribute| attribute.path().is_ident("mysql")) {
        attribute.parse_nested_meta(|option| {
            let has_reader = !matches!(reader, Reader::Plain);
            if option.path.is_ident("rename") {
                column = option.value()?.parse::<LitStr>()?.value();
            } else if option.path.is_ident("json") && !has_reader {
                reader = Reader::Json;
            } else if option.path.is_ident("skip") && !has_reader {
                reader = Reader::Skipped;
            } else if option.path.is_ident("deserialize_with") && !has_reader {
                reader = Reader::Function(option.value()?.parse::<LitStr>()?.parse()?);
            } else {
                return Err(option.error("expected `rename`, and at most one of `json`, `skip` and `deserialize_with`"));
            }
            Ok(())
        })?;
    }

    Ok(match reader {
        Reader::Plain => quote! { #name: ::model::rows::take(row, #column)? },
        Reader::Json => quote! { #name: ::model::rows::take_json(row, #column)? },
        Reader::Skipped => quote! { #name: ::std::default::Default::default() },
        Reader::Function(function) => quote! { #name: #function(::model::rows::take(row, #column)?).ok()? },
    })
}
