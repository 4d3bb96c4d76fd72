-- Staging tables hold the cells of the raw files as text, with the place of each row.
create schema if not exists staging;
create table if not exists staging.users (file text, line int, cells int, user_id text, country text, age text);
create table if not exists staging.ads (file text, line int, cells int, ad_id text, category text, price text);
create table if not exists staging.impressions (
    file text, line int, cells int, impression_id text, user_id text, ad_id text, device text, clicked text
);

-- The star schema.
create table if not exists dim_user (user_id int primary key, country text not null, age int);
create table if not exists dim_ad (ad_id int primary key, category text not null, price numeric not null);
create table if not exists fact_impression (
    impression_id bigint primary key,
    day date not null,
    user_id int not null references dim_user,
    ad_id int not null references dim_ad,
    device text not null,
    clicked smallint not null
);

-- What Parley reads. Every tenth impression is never trained on.
create or replace view examples as
select impression_id, day, impression_id % 10 = 0 as held_out, country, age, category, price, device, clicked
from fact_impression join dim_user using (user_id) join dim_ad using (ad_id);
